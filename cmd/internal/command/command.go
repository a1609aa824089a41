// Package command is what the programs of Honeyant have in common as command lines: the exit codes,
// errors that choose one, refusal of wrong usage, the end on a signal, and how results are printed.
// It knows nothing of what the commands do.
package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// The exit codes are a contract with scripts.
const (
	Done        = iota // what was asked for is done
	Failed             // it was tried and failed, or what was looked at is bad
	Refused            // wrong usage, or not allowed; nothing was changed
	Unreachable        // nobody answered
)

// Program is one command line.
type Program struct {
	Name string                // stands before messages on standard error
	Root func() *cobra.Command // made anew for each run
	Code func(error) int       // the exit code of an error that is neither Silent nor Usage
}

// Main runs the arguments of this process until they are done, or until SIGINT or SIGTERM ends the
// context, and exits.
func (p Program) Main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(p.Run(ctx, os.Args[1:]))
}

// Compute runs a calculation that does not look at the context, and gives it up when that ends: the
// process ends then.
func Compute(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.New("interrupted")
	}
}

// Input runs a read of standard input and gives it up at the first Ctrl-C. It restores the
// terminal, whose echo may be off for a password.
func Input[T any](read func() (T, error)) (T, error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	state, _ := term.GetState(syscall.Stdin) // nil without a terminal
	var value, none T
	if err := Compute(ctx, func() (err error) { value, err = read(); return err }); err != nil {
		if state != nil && ctx.Err() != nil {
			err = errors.Join(err, term.Restore(syscall.Stdin, state))
		}
		return none, err
	}
	return value, nil
}

// Run runs one line of arguments, prints its error on standard error, and answers the exit code.
func (p Program) Run(ctx context.Context, args []string) int {
	err := p.execute(ctx, args)
	if err == nil {
		return Done
	}
	if !errors.As(err, new(*silentError)) {
		p.printError(args, err)
	}
	return p.ExitCode(err)
}

func (p Program) execute(ctx context.Context, args []string) error {
	root := p.Root()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.TraverseChildren = true // flags of the root before a command that parses its own
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(printHelp)
	root.AddCommand(newTree(root))
	addSynonyms(root)
	named(root)
	asUsage(root)
	readWholeNumbers(root)
	addVersionFlag(root, p.Name)
	root.SetArgs(args)
	return root.ExecuteContext(ctx)
}

// ExitCode returns the exit code that an error means.
func (p Program) ExitCode(err error) int {
	var silent *silentError
	switch {
	case errors.As(err, &silent):
		return silent.code
	case errors.As(err, new(*usageError)):
		return Refused
	}
	return p.Code(err)
}

// Silent is an error that fails with a code after everything has been printed already.
func Silent(code int) error { return &silentError{code} }

type silentError struct{ code int }

func (e *silentError) Error() string { return "failed" }

// Usage makes an error one of wrong usage, or a refusal; it keeps its text.
func Usage(err error) error { return &usageError{err} }

// Usagef is Usage of a new error.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// IsUsage reports whether an error comes from Usage.
func IsUsage(err error) bool { return errors.As(err, new(*usageError)) }

type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// asUsage turns the argument checks of all commands into usage errors, and lets groups refuse
// unknown commands.
func asUsage(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err != nil {
				if cmd.HasSubCommands() && len(args) > 0 {
					return unknownCommand(cmd, args[0])
				}
				return Usagef("%s\n  %s", strings.ReplaceAll(err.Error(), "arg(s)", "argument(s)"), cmd.UseLine())
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		asUsage(sub)
	}
	if c.HasSubCommands() && c.RunE == nil {
		c.Args = cobra.ArbitraryArgs
		c.RunE = func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommand(cmd, args[0])
			}
			return cmd.Help()
		}
	}
}

func unknownCommand(parent *cobra.Command, name string) error {
	hint := ""
	if like := parent.SuggestionsFor(name); len(like) > 0 {
		hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(like, " or "))
	}
	return Usagef("unknown command %q%s; see: %s --help", name, hint, parent.CommandPath())
}
