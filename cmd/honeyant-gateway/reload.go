package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/gateway/server"
)

// changeLimit bounds how long the command line waits for a reload or an upgrade.
const changeLimit = 2 * time.Minute

func newReload(o *options) *cobra.Command {
	var source sourceFlags
	var check bool
	c := &cobra.Command{
		Use: "reload", Short: "Reload the configuration, or check it", Args: cobra.NoArgs,
		Long: "Makes the running gateway read its configuration again. Connections, downloads and " +
			"WebSockets stay open. If the new configuration is invalid, the old one stays active and the " +
			"error names the file and line.\n\n" +
			"--check validates the configuration in a separate process and changes nothing.",
		Example: "  honeyant gateway reload --check && honeyant gateway reload\n  honeyant gateway reload --check --config Caddyfile.new",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return checkConfig(cmd.Context(), o, source.Source)
			}
			if source.File != "" || len(source.Site) > 0 {
				return command.Usagef("the running gateway reads the configuration it was started with; change that file, or start another with: run --config")
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), changeLimit)
			defer cancel()
			done, err := o.client().Reload(ctx)
			if err != nil {
				return refusedUnlessNone(err)
			}
			if o.json {
				return command.PrintJSON(os.Stdout, done)
			}
			for _, w := range done.Warnings {
				fmt.Fprintln(os.Stderr, "warning:", w)
			}
			fmt.Printf("%s is in use (%s).\n", done.Config, control.Seconds(done.Took.Seconds()))
			return nil
		},
	}
	source.add(c)
	c.Flags().BoolVar(&check, "check", false, "validate the configuration without applying it")
	return c
}

// refusedUnlessNone gives exit code 2 to what the gateway refused.
func refusedUnlessNone(err error) error {
	if errors.Is(err, control.ErrNone) || errors.Is(err, context.Canceled) {
		return err
	}
	return command.Usage(err)
}

func checkConfig(ctx context.Context, o *options, s server.Source) error {
	if s.File == "" && len(s.Site) == 0 {
		status, err := o.client().Status(ctx)
		if err != nil {
			return fmt.Errorf("%w; --config FILE names the configuration to check", err)
		}
		added, _ := server.Added(status.Config) // the check reports a damaged file
		_, err = os.Stat(status.Config)
		if errors.Is(err, os.ErrNotExist) && added == nil && status.Config != (server.Source{}).Name() {
			return sayGood(o, status.Config, []string{"there is no such file, and the gateway needs none for the colony's sites"})
		}
		if err != nil && added == nil {
			return command.Usagef("the running gateway was configured on its command line; there is no file to check")
		}
		s.File = status.Config
	}
	if err := s.Validate(); err != nil {
		return command.Usage(err)
	}
	warnings, err := server.Validate(s)
	if err != nil {
		return command.Usage(err)
	}
	return sayGood(o, s.Name(), warnings)
}

func sayGood(o *options, config string, warnings []string) error {
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]any{"config": config, "good": true, "warnings": warnings})
	}
	for _, w := range warnings {
		fmt.Fprintln(os.Stderr, "warning:", w)
	}
	fmt.Printf("%s is good.\n", config)
	return nil
}

func newUpgrade(o *options) *cobra.Command {
	var program string
	c := &cobra.Command{
		Use: "upgrade", Aliases: []string{"restart"}, Short: "Switch to a new binary without losing requests", Args: cobra.NoArgs,
		Long: "Starts the binary on disk with the same listening sockets. Once it is ready, the old " +
			"process finishes its requests, up to its --drain limit. If the new process exits or is not " +
			"ready in time, it is killed and the old one keeps serving.",
		Example: "  install -m 755 honeyant-gateway.new /usr/local/bin/honeyant-gateway && honeyant gateway upgrade",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), changeLimit)
			defer cancel()
			p, err := o.client().Upgrade(ctx, program)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, p)
			}
			fmt.Printf("Process %d has taken over.\n", p.PID)
			return nil
		},
	}
	c.Flags().StringVar(&program, "program", "", "absolute path of another program to start")
	return c
}
