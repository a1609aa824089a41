//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/demo"
	"github.com/honeyant/honeyant/internal/human"
)

func newDemo(o *options) *cobra.Command {
	opts := demo.Options{}
	c := &cobra.Command{
		Use: "demo", Short: "Run a three-node demo on this machine, with failures", Args: cobra.NoArgs,
		Long: "Starts three daemons on 127.0.0.x, copies files in through one mount and verifies them " +
			"through another. It kills a node and then the leader during copies, counts lost bytes, and " +
			"cleans up.\n\n" +
			"Exits with 0 only if every check passed.",
		Example: "  honeyant demo\n  honeyant demo --from /etc --keep",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Nodes < 3 {
				return command.Usagef("--nodes: the demo needs 3 or more to survive a failure")
			}
			program, err := os.Executable()
			if err != nil {
				return err
			}
			opts.Program = program
			opts.Show = demo.NewShow(os.Stderr, command.IsTerminal(os.Stderr))
			began := time.Now()
			res, err := demo.Run(cmd.Context(), opts)
			if errors.Is(err, context.Canceled) {
				return errors.New("interrupted; the demo has cleaned up")
			}
			if err != nil {
				return err
			}
			if o.json {
				err = command.PrintJSON(os.Stdout, res)
			} else {
				fmt.Println()
				command.PrintTable(os.Stdout, []string{"files", "MB", "MB/s", "longest stall", "heal", "lost bytes", "errors", "took"}, [][]string{{
					fmt.Sprint(res.Files), fmt.Sprintf("%.1f", float64(res.Bytes)/1e6), fmt.Sprintf("%.1f", res.MBPerS), fmt.Sprintf("%.1f s", res.StallSeconds),
					fmt.Sprintf("%.1f s", res.HealSeconds), fmt.Sprint(res.LostBytes), fmt.Sprint(res.Errors), human.Duration(time.Since(began))}})
			}
			if err == nil && !res.OK {
				fmt.Fprintln(os.Stderr, "A check failed. Run again with --keep and read the logs.")
				return command.Silent(command.Failed)
			}
			return err
		},
	}
	c.Flags().IntVar(&opts.Nodes, "nodes", 3, "how many nodes")
	c.Flags().StringVar(&opts.From, "from", "", "directory to copy in (default: files that the demo makes)")
	c.Flags().BoolVar(&opts.Keep, "keep", false, "keep the directories and logs")
	return c
}
