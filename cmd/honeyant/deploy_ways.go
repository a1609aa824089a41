// This file asks how to run a directory whose files fit several kinds of application. There is no
// default answer.

package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
)

// countWays counts the flags that say how the directory runs.
func (d *deployFlags) countWays(words []string) (n int) {
	for _, given := range []bool{d.PHP, d.UseProcfile, d.UseCompose, d.UseDockerfile, len(words) > 0} {
		if given {
			n++
		}
	}
	return n
}

// sendOrAsk deploys, and does so again with the person's choice if the receiver needs one.
func (d *deployFlags) sendOrAsk(cmd *cobra.Command, o *options) error {
	d.MayChoose = command.IsTerminal(os.Stdin) && command.IsTerminal(os.Stderr)
	d.MayAnswer = d.MayChoose && !d.DryRun // which would remember no answer
	err := sendParcel(cmd, o, &d.Request)
	if unnamed, ok := errors.AsType[source.Unnamed](err); ok {
		if err := d.askOfIgnored(unnamed); err != nil {
			return err
		}
		return d.sendOrAsk(cmd, o)
	}
	undecided, ok := errors.AsType[*source.Undecided](err)
	if !ok {
		return err
	}
	way, err := askForWay(undecided)
	if err != nil {
		return err
	}
	d.Choose(way)
	if err := d.supply(cmd); err != nil {
		return err
	}
	return d.sendOrAsk(cmd, o)
}

func askForWay(undecided *source.Undecided) (source.Way, error) {
	command.Printf(os.Stderr, "%s can run in several ways:\n", undecided.Source)
	for i, way := range undecided.Ways {
		command.Printf(os.Stderr, "  %d  %s\n", i+1, way.String())
	}
	fmt.Fprintf(os.Stderr, "Which one? [1-%d] ", len(undecided.Ways))
	line, _ := command.ReadLine(os.Stdin) // the end of the input is no answer
	number, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || number < 1 || number > len(undecided.Ways) {
		return source.Way{}, command.Usagef("nothing was deployed; answer with a number, or add one of those flags")
	}
	return undecided.Ways[number-1], nil
}
