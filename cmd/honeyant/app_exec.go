//go:build linux && !desk

// This file defines `app exec`, for terminals and pipes. It adds no byte to the command's output,
// and restores the terminal.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/shell"
)

var errNoDash = command.Usagef("put -- between the name and the command, such as: honeyant app exec shop -- ls -l")

func appExec(o *options) *cobra.Command {
	var run remote.Command
	var database, dump, load, yes bool
	c := &cobra.Command{
		Use: "exec NAME|DIR [-- COMMAND...]", Short: "Run a command or a shell as an application or a service", Args: cobra.MinimumNArgs(1),
		Long: "Runs COMMAND on the application's machine, with the application's user, directory and environment variables, and returns COMMAND's exit code. " +
			"Without COMMAND, opens a shell, or the prompt of a recipe's database. DIR is the directory of a service. See: honeyant help logs",
		Example: "  honeyant app exec shop\n  honeyant app exec api -- ./manage.py migrate\n  honeyant app exec shop --dump > shop.sql\n" +
			"  honeyant app exec shop --load < shop.sql",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if dash := cmd.ArgsLenAtDash(); len(args) > 1 && dash != 1 && !load {
				return errNoDash
			}
			if load && dump {
				return command.Usagef("give either --dump or --load")
			}
			if load {
				return loadDatabase(cmd.Context(), o, args, yes)
			}
			if database && !dump && len(args) > 1 {
				return command.Usagef("--db opens a prompt, and takes no command. Give it SQL on standard input. For a dump, run: honeyant app exec %s --dump", args[0])
			}
			colony := remote.NewClient(o.dir)
			run.Args = args[1:]
			run.Target, err = findTarget(cmd.Context(), colony.Colony, args[0])
			switch {
			case err == nil && dump:
				err = run.AtDatabase(cmd.Context(), colony.Colony, remote.Dump)
			case err == nil && database:
				err = run.AtDatabase(cmd.Context(), colony.Colony, remote.Prompt)
			}
			if err != nil {
				return err
			}
			streams := remote.Streams{In: os.Stdin, Out: os.Stdout, Errors: os.Stderr}
			var watch remote.DumpWatch
			missed := run.MissedByDump(cmd.Context(), colony.Colony)
			if len(missed) > 0 {
				streams.Out = io.MultiWriter(os.Stdout, &watch)
			}
			if command.IsTerminal(os.Stdin) && command.IsTerminal(os.Stdout) {
				run.Terminal = new(ownWindow())
				defer lendTerminal(&streams)()
			}
			code, err := colony.Run(whileRead(cmd.Context(), syscall.Stderr), run, streams)
			if err == nil && code != 0 {
				return command.Silent(code)
			}
			if err == nil && len(missed) > 0 {
				return checkDump(missed, run.NamesDatabase(), watch.IsEmpty())
			}
			return err
		},
	}
	c.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd.Flags().NArg() > 1 { // the flag was meant for the command
			return errNoDash
		}
		return cmd.Root().FlagErrorFunc()(cmd, err)
	})
	c.Flags().StringVar(&run.Container, "container", "", "the `SERVICE` of the Compose file in which the command runs (default: the one that publishes the port)")
	c.Flags().BoolVar(&database, "db", false, "open the SQL prompt of the application's database")
	c.Flags().BoolVar(&dump, "dump", false, "print the application's database as SQL")
	c.Flags().BoolVar(&load, "load", false, "replace the application's database by the dump on standard input")
	c.Flags().BoolVar(&yes, "yes", false, "with --load: accept a dump whose end cannot be checked, or that lacks tables")
	return c
}

// checkDump follows a dump of a server that names no application's database.
func checkDump(apps []string, isNamed, isEmpty bool) error {
	text := fmt.Sprintf("lacks the data of %s, since each application has its own database. Run: honeyant app exec %s --dump", strings.Join(apps, ", "), apps[0])
	switch {
	case isEmpty:
		return errors.New("the dump has no table. It " + text)
	case !isNamed:
		return errors.New("this dump " + text + "\nIf you mean the database app, name it: pg_dump app")
	}
	return nil
}

func loadDatabase(ctx context.Context, o *options, args []string, yes bool) error {
	if len(args) == 2 && spec.IsAppName(args[0]) {
		return command.Usagef("--load reads the dump from standard input: honeyant app exec %s --load < %s", args[0], shell.Word(args[1]))
	}
	if len(args) > 1 || !spec.IsAppName(args[0]) || command.IsTerminal(os.Stdin) {
		return command.Usagef("--load takes an application's name, and a dump on standard input: honeyant app exec shop --load < shop.sql")
	}
	return withApp(ctx, o, args[0], func(a *deploy.Application) error {
		accept := func(doubts []string) error {
			defer readKeys()()
			return confirmLines(doubts, yes)
		}
		snapshot, err := deploy.LoadDatabase(ctx, a, databaseLink{o, a.Mount}.client(), os.Stdin, accept)
		if err != nil {
			return err
		}
		return o.done(fmt.Sprintf("%s has the data of the dump. To undo that: honeyant app rollback %[1]s --data --at %s", args[0], snapshot))
	})
}

// readKeys puts the terminal in the place of standard input, if a person watches the command.
func readKeys() (restore func()) {
	if !command.IsTerminal(os.Stderr) {
		return func() {}
	}
	keys, err := os.Open("/dev/tty")
	if err != nil { // then nobody can be asked
		return func() {}
	}
	dump := os.Stdin
	os.Stdin = keys
	return func() {
		os.Stdin = dump
		keys.Close()
	}
}

// whileRead returns a context that ends when nobody reads a descriptor any more. Without a
// terminal, that is the only sign that ssh has gone.
func whileRead(ctx context.Context, fd int) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for hangUp := []unix.PollFd{{Fd: int32(fd)}}; hangUp[0].Revents == 0; {
			_, _ = unix.Poll(hangUp, -1) // only signals interrupt it
		}
	}()
	return ctx
}

func ownWindow() remote.Window {
	columns, rows, _ := term.GetSize(syscall.Stdout) // then the programs guess
	return remote.Window{Kind: cmp.Or(os.Getenv("TERM"), "xterm"), Columns: uint16(columns), Rows: uint16(rows)}
}

// lendTerminal passes on keys and sizes once the command runs. Until then, Ctrl-C ends the wait.
func lendTerminal(s *remote.Streams) (restore func()) {
	signals, sizes, done := make(chan os.Signal, 1), make(chan remote.Window), make(chan struct{})
	signal.Notify(signals, syscall.SIGWINCH)
	go func() {
		for range signals {
			select {
			case sizes <- ownWindow():
			case <-done:
			}
		}
	}()
	var before *term.State
	s.Resized = sizes
	s.Started = func(string) { before, _ = term.MakeRaw(syscall.Stdin) } // else it reads whole lines
	return func() {
		signal.Stop(signals)
		close(signals)
		close(done)
		if before != nil {
			_ = term.Restore(syscall.Stdin, before) // it may have gone
		}
	}
}
