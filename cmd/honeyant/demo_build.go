//go:build linux && !desk && demo

package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// `make demo` leaves out the charts, which are slow to compile.
var errDemoBuild = errors.New("this build is only for the demo; run make bin/honeyant")

func newBenchReport(*options) *cobra.Command {
	return &cobra.Command{Use: "report", Hidden: true, RunE: func(*cobra.Command, []string) error { return errDemoBuild }}
}
