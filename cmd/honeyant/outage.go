//go:build linux && !desk

// This file explains a call that has failed because the colony has no quorum. The explanation keeps
// the error's text and its exit code.

package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// explainOutage makes a command and those below it say that the colony does not answer.
func explainOutage(c *cobra.Command) *cobra.Command {
	for _, sub := range c.Commands() {
		explainOutage(sub)
	}
	if run := c.RunE; run != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			err := run(cmd, args)
			if isOutage(err) {
				return fmt.Errorf("the colony does not answer; see why: honeyant status\n%w", err)
			}
			return err
		}
	}
	return c
}

func isOutage(err error) bool {
	var remote *api.Remote
	if !errors.As(err, &remote) {
		return false
	}
	return remote.Kind == honeyant.Unavailable || remote.Kind == honeyant.NotLeader || remote.TimedOut
}
