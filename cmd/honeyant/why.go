//go:build linux && !desk

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
)

func newWhy(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "why PATH", Short: "Show where a file's copies are and who uses it", Args: cobra.ExactArgs(1),
		Long: "Shows where a file's copies are, which nodes hold leases on it, and which node is blocking " +
			"others. Changes nothing and does not wait for those nodes.",
		Example: "  honeyant why /srv/colony/film.mkv",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			if err := o.client().Ping(cmd.Context()); err != nil {
				return err
			}
			return printAnswer(cmd.Context(), o, api.WhyMethod, api.PathRequest{Path: path}, func(r api.WhyReport) {
				showWhy(&r, o.console().Names(cmd.Context()))
			})
		},
	}
}

// whyRows is how many chunks are listed to people; --json lists all.
const whyRows = 20

func showWhy(r *api.WhyReport, names console.Names) {
	command.Printf(os.Stdout, "%s: %s, inode %d, %s\n", command.Clean(r.Path), r.Type, r.Ino, human.Size(int64(r.SizeBytes)))
	for _, s := range r.Sentences {
		command.Printf(os.Stdout, "  %s\n", s)
	}
	rows := [][]string{}
	for i, c := range r.Chunks {
		if i == whyRows {
			break
		}
		for j, rep := range c.Replicas {
			id, size := "", ""
			if j == 0 {
				id, size = c.ID, human.Size(int64(c.Bytes))
			}
			rows = append(rows, []string{id, size, rep.Store, names.Of(rep.Node), rep.State})
		}
	}
	if len(rows) > 0 {
		fmt.Println()
		command.PrintTable(os.Stdout, []string{"chunk", "size", "store", "node", "copy is"}, rows)
	}
	if len(r.Chunks) > whyRows {
		command.Printf(os.Stdout, "... and %d more chunks (--json lists all)\n", len(r.Chunks)-whyRows)
	}
}
