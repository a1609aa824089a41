//go:build linux && !desk

// A colony that is being upgraded still writes the formats of its oldest program.
// Invariant: a command that needs a newer format says so before it changes anything.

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
