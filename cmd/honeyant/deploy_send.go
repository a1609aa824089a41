// This file streams a deploy to its receiver, which runs on this machine or over ssh.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/provision/fleet"
)

// sendParcel returns with the receiver's exit code.
func sendParcel(cmd *cobra.Command, o *options, r *source.Request) error {
	theirInput, to, err := os.Pipe()
	if err != nil {
		return err
	}
	from, theirOutput, err := os.Pipe()
	if err != nil {
		return err
	}
	defer from.Close()
	sent := make(chan error, 1)
	s := source.Sender{Request: r, To: to, From: from, Output: os.Stdout, Progress: showSending()}
	ctx, dismiss := context.WithCancel(cmd.Context())
	defer dismiss()
	ended := make(chan struct{})
	s.Dismiss = func() {
		dismiss()
		<-ended
	}
	go func() { sent <- s.Run() }()
	code, err := runReceiver(ctx, cmd, o, r, theirInput, theirOutput)
	close(ended)
	_ = errors.Join(theirInput.Close(), theirOutput.Close()) // the sender ends then
	unsent := <-sent
	for _, text := range unreached(cmd.Context(), s.Entrances) {
		printWarning(text)
	}
	switch {
	case err != nil && cmd.Context().Err() != nil:
		return errors.New("interrupted. If all files have arrived, the deploy may go on; see: honeyant app ls")
	case err != nil && ctx.Err() != nil:
		return unsent
	case err != nil:
		return err
	case len(s.Unnamed) > 0:
		return s.Unnamed
	case len(s.Ways) > 0:
		return &source.Undecided{Source: r.Source, Ways: s.Ways}
	case errors.Is(unsent, source.ErrNoGreeting):
		return fmt.Errorf("%w. If the colony runs an older honeyant than this machine, run honeyant upgrade with all machines", unsent)
	case unsent != nil || code == 0:
		return unsent
	}
	return command.Silent(code)
}

func runReceiver(ctx context.Context, cmd *cobra.Command, o *options, r *source.Request, in, out *os.File) (code int, _ error) {
	args := []string{receiveCommand, fmt.Sprint("--json=", o.json)}
	opts, local, err := findColony(cmd)
	if err != nil {
		return 0, err
	}
	opts.Choice.DryRun = r.DryRun
	opts.Choice.Directory, err = filepath.EvalSymlinks(r.Source)
	if err != nil {
		return 0, err
	}
	if !local {
		code, err = fleet.Pipe(ctx, opts, in, out, args)
		if honeyant.KindOf(err) == honeyant.NotExist {
			return 0, errNoColony
		}
		return code, err
	}
	went, _ := fleet.DeployedTo(opts) // a node has never needed that file
	if len(went) > 0 && !cmd.Root().PersistentFlags().Changed("dir") {
		return 0, command.Usagef("nothing was deployed, because %s has gone over ssh before, and this machine has a colony of its own. "+
			"To choose, add --colony %s or --dir %s", r.Source, went[0], o.dir)
	}
	return runSelf(ctx, in, out, append(args, "--dir", o.dir))
}

func runSelf(ctx context.Context, in, out *os.File, args []string) (code int, _ error) {
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	child := exec.CommandContext(ctx, program, args...)
	child.Stdin, child.Stdout, child.Stderr = in, out, os.Stderr
	child.Cancel = func() error { return child.Process.Signal(os.Interrupt) } // it says what goes on
	err = child.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return exit.ExitCode(), nil
	}
	return 0, cmp.Or(ctx.Err(), err)
}

// showSending returns a Progress for a terminal.
func showSending() func(sent, total int64) {
	const pace = 200 * time.Millisecond
	terminal, last, shown := command.IsTerminal(os.Stderr), time.Time{}, false
	return func(sent, total int64) {
		switch {
		case last.IsZero():
			last = time.Now()
		case sent == total && shown:
			fmt.Fprint(os.Stderr, "\r\x1b[K")
		case sent < total && terminal && time.Since(last) > pace:
			fmt.Fprintf(os.Stderr, "\r\x1b[K%s of %s", human.Size(sent), human.Size(total))
			last, shown = time.Now(), true
		}
	}
}
