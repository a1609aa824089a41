//go:build linux && !desk

// This file defines `app env`. Variables are often secrets, so no value is taken from the command
// line, and none is printed without --show.

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

type envFlags struct {
	file, set, show string
	unset           []string
}

func appEnv(o *options) *cobra.Command {
	var e envFlags
	c := &cobra.Command{
		Use: "env NAME", Short: "List or change an application's environment variables", Args: envArguments,
		Long: "Without a flag, lists the names of the environment variables. The colony keeps the values encrypted, so they can hold secrets. " +
			"Each change makes a new release and restarts the application. If the new release fails, the colony rolls the change back.",
		Example: "  honeyant app env shop\n  honeyant app env shop --file production.env\n  honeyant app env shop --set STRIPE_KEY\n" +
			"  honeyant app env shop --unset DEBUG\n  honeyant app env shop --show DB_PASSWORD",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if e.file+e.set == "" && len(e.unset) == 0 {
				return showEnv(ctx, o, args[0], e.show)
			}
			set, err := e.read()
			if err != nil {
				return command.Usage(err)
			}
			return withApp(ctx, o, args[0], func(a *deploy.Application) error {
				next, err := a.WithEnv(set, e.unset)
				if err != nil {
					return err
				}
				deploy.TellOfUnused(ctx, a, next, set)
				showNotices(a)
				if !a.IsLive() {
					return keepForNextDeploy(ctx, o, a, next)
				}
				try := func() (deploy.Outcome, error) { return a.Try(ctx, next, controller.Request{}) }
				return tryRelease(ctx, o, a, func() (deploy.Outcome, error) { return withImageBuild(ctx, o, a, next, try) })
			})
		},
	}
	c.Flags().StringVar(&e.file, "file", "", "add the variables of this .env file; - is standard input")
	c.Flags().StringVar(&e.set, "set", "", "set the variable of this name; its value is asked for, or read from standard input")
	c.Flags().StringSliceVar(&e.unset, "unset", nil, "remove the variable of this name; may be repeated")
	c.Flags().StringVar(&e.show, "show", "", "print the value of the variable of this name")
	return c
}

// envArguments answers NAME=VALUE without the value, which may be secret.
func envArguments(cmd *cobra.Command, args []string) error {
	for _, arg := range args {
		if name, _, assigned := strings.Cut(arg, "="); assigned {
			if !dotenv.IsName(name) || strings.HasSuffix(arg, "=") { // it may be a value in base64
				name = "VARIABLE"
			}
			return fmt.Errorf("a value would show in ps and in your history; write --set %s, and enter the value when asked. For several, use --file", name)
		}
	}
	return cobra.ExactArgs(1)(cmd, args)
}

// keepForNextDeploy is for an application whose first deploy has failed.
func keepForNextDeploy(ctx context.Context, o *options, a *deploy.Application, next *spec.ReleaseRecord) error {
	if next.Unchanged {
		next = a.Current
	} else if err := deploy.Store(ctx, a, next); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, releaseReport{App: next.App, Release: next.Number, Sites: []siteState{}})
	}
	command.Printf(os.Stdout, "%s does not run. The variables are kept for its next deploy, and for `honeyant app exec`.\n", next.App)
	return nil
}

func (e *envFlags) read() (map[string]string, error) {
	name, _, assigned := strings.Cut(e.set, "=")
	switch {
	case e.file != "" && e.set != "":
		return nil, errors.New("give either --file or --set")
	case e.show != "":
		return nil, errors.New("--show changes nothing; give it by itself")
	case e.file != "":
		return command.Input(func() (map[string]string, error) { return source.ReadEnv(e.file) })
	case e.set == "":
		return nil, nil
	case !dotenv.IsName(name):
		return nil, fmt.Errorf("--set %q: a name has letters, digits and underscores", name)
	case assigned:
		return nil, fmt.Errorf("a value would show in ps and in your history; write --set %s, and enter the value when asked", name)
	}
	value, err := command.Input(func() (string, error) { return askValue(name) })
	if err == nil && (value == "" || strings.ContainsRune(value, 0)) {
		err = fmt.Errorf("no text was given for %s; to remove it, use --unset", name)
	}
	return map[string]string{name: value}, err
}

func askValue(name string) (string, error) {
	if !command.IsTerminal(os.Stdin) {
		text, err := saved.Secret(os.Stdin)
		return strings.TrimRight(text, "\r\n"), err
	}
	fmt.Fprintf(os.Stderr, "Value of %s: ", name)
	value, err := term.ReadPassword(int(os.Stdin.Fd()))
	fmt.Fprintln(os.Stderr)
	return string(value), err
}

func showEnv(ctx context.Context, o *options, app, wanted string) error {
	colony := registry.Client{Call: o.client().Call}
	current, err := spec.CurrentRelease(ctx, colony, app)
	if err != nil {
		return err
	}
	env, err := spec.ReleaseEnvironment(ctx, colony, current.Named())
	if err != nil {
		return err
	}
	value, known := env[wanted]
	names := append([]string{}, slices.Sorted(maps.Keys(env))...)
	switch {
	case wanted != "" && !known:
		return command.Usagef("%s has no variable %q; see: honeyant app env %[1]s", app, wanted)
	case wanted != "" && o.json:
		return command.PrintJSON(os.Stdout, map[string]string{"value": value})
	case wanted != "":
		fmt.Println(value)
	case o.json:
		return command.PrintJSON(os.Stdout, map[string][]string{"names": names})
	case len(names) == 0:
		command.Printf(os.Stdout, "%s has no variables. To add some: honeyant app env %s --file .env\n", app, app)
	default:
		for _, name := range names {
			fmt.Println(command.Clean(name))
		}
	}
	return nil
}
