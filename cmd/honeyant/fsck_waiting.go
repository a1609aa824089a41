//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/typed"
)

// releaseWaiting ends the wait of a file for its sync log.
func releaseWaiting(ctx context.Context, o *options, path string, yes bool) error {
	err := confirm(fmt.Sprintf("%s will be usable again, but may lack its last second of synced writes for good.\n"+
		"That can damage a database. If the stores of its sync log can return, start them instead.", command.Clean(path)), yes)
	if err != nil {
		return err
	}
	var r admin.Released
	if err := o.client().Call(ctx, "fsck.release", admin.ReleaseRequest{Path: typed.EscapePath(path)}, &r); err != nil {
		return err
	}
	switch {
	case o.json:
		return command.PrintJSON(os.Stdout, r)
	case r.Lost:
		command.Printf(os.Stdout, "%s can be used again. It may lack its last second; honeyant losses lists that.\n", command.Clean(r.Path))
	default:
		command.Printf(os.Stdout, "%s can be used again. Its sync log came back, so nothing is lost.\n", command.Clean(r.Path))
	}
	return nil
}
