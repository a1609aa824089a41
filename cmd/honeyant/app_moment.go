//go:build linux && !desk

// This file reads the flags of `app rollback --data --at`. Each rollback of data asks first, or
// needs --yes.

package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/hosting/deploy"
)

type momentFlags struct {
	at, place string
	far, yes  bool
	mayEmpty  bool
}

func (f *momentFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.at, "at", "", "with --data: return to a snapshot, or to the last one up to a time: "+timeForms)
	c.Flags().BoolVar(&f.far, "far", false, "with --at TIME: take a recovery point of the far copy")
	c.Flags().StringVar(&f.place, "place", "", "with --far: the colony's bucket or far zone, if it has several")
	c.Flags().BoolVar(&f.yes, "yes", false, "with --data: do not ask")
	c.Flags().BoolVar(&f.mayEmpty, "allow-empty-tables", false, "with --data: accept a snapshot that lacks the rows of unlogged or MEMORY tables")
}

// apply completes the way of a rollback.
func (f *momentFlags) apply(o *options, given func(flag string) bool, way *deploy.RollbackTarget) error {
	way.Confirm = func(plan []string) error { return confirmLines(plan, f.yes) }
	way.MayEmpty = f.mayEmpty
	switch {
	case f.mayEmpty && !way.Data:
		return command.Usagef("--allow-empty-tables is for a rollback of the database; add --data")
	case given("place") && !f.far:
		return command.Usagef("--place names a far copy; add --far")
	case !given("at") && !f.far:
		return nil
	case f.at == "":
		return command.Usagef("give --at a snapshot, or a time such as %s", timeForms)
	case given("to") || given("before"):
		return command.Usagef("--at takes the release that was live then; leave --to and --before out")
	case !way.Data:
		return command.Usagef("--at also returns the files and the database; add --data")
	}
	before, err := parseTime(f.at, time.Now(), dayEnds)
	if err != nil {
		return err
	}
	if f.far && before.IsZero() {
		return command.Usagef("--far needs a time such as %s; see: honeyant backup keep", timeForms)
	}
	way.At = &deploy.When{Name: f.at, Before: before}
	if f.far {
		way.Far = func(ctx context.Context, dir string, at time.Time, to string) (time.Time, error) {
			e := &recovery.Extraction{Console: o.console(), At: at, To: to, Place: f.place}
			return e.Fetch(ctx, dir)
		}
	}
	return nil
}

// confirmLines takes lines that have people's names for things.
func confirmLines(plan []string, yes bool) error {
	var clean []string
	for _, line := range plan {
		clean = append(clean, command.Clean(line))
	}
	return confirm(strings.Join(clean, "\n"), yes)
}
