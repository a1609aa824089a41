//go:build linux && !desk

// This file refuses a command, before it changes anything, if it needs a format level that the
// colony has not reached.

package main

import (
	"context"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func formatLevel(ctx context.Context, call daemonCall) (uint32, error) {
	var state api.UpgradeReply
	err := api.UpgradeStateMethod.Call(ctx, call, api.UpgradeRequest{}, &state)
	return state.Level, err
}

func needLevel(ctx context.Context, call daemonCall, needed uint32, what string) error {
	level, err := formatLevel(ctx, call)
	if err != nil {
		return err
	}
	return checkLevel(level, needed, what)
}

func checkLevel(level, needed uint32, what string) error {
	if level < needed {
		return command.Usagef("%s need format level %d; upgrade all machines, then run: honeyant upgrade --finish", what, needed)
	}
	return nil
}
