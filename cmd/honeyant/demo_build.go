//go:build linux && !desk && demo

package main

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/bench"
	"github.com/honeyant/honeyant/vm"
)

// `make demo` leaves out the providers' SDKs and the charts, which are slow to compile.
var errDemoBuild = errors.New("this build is only for the demo; run make bin/honeyant")

func openLightsail(context.Context) (vm.Provider, error) { return nil, errDemoBuild }

func openDigitalOcean(_, _ string) (vm.Provider, error) { return nil, errDemoBuild }

func printVerdicts(io.Writer, []*bench.Run) {} // they come with the report

func newBenchReport(*options) *cobra.Command {
	return &cobra.Command{Use: "report", Hidden: true, RunE: func(*cobra.Command, []string) error { return errDemoBuild }}
}
