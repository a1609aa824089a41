//go:build linux && !desk

// This file asks the leader for a change of a site or service, and shows its progress. Only the
// leader decides the outcome.

package main

import (
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
)

func changeClient(call daemonCall, mount string) *controller.Client {
	return &controller.Client{Call: call, Mount: mount, Warn: printWarning}
}

func sayProgress(text string) { command.PrintText(os.Stderr, "", text) }

func trialFlag(f *pflag.FlagSet, to *time.Duration, usual time.Duration) {
	command.DurationVar(f, to, "trial", usual, "time for which a change may fail before it is taken back; 0 keeps it in any case")
}

// onTrial returns a request with the value of --trial.
func onTrial(d time.Duration) controller.Request { return controller.Request{Trial: d, Keep: d == 0} }
