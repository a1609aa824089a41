//go:build linux && !desk

package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

const byNameHelp = "show any later file of this name in its folder, as Vim and Office make when they save"

func shareExtend(o *options) *cobra.Command {
	var life lifeFlag
	var change links.Change
	c := &cobra.Command{
		Use: "extend LINK", Short: "Let a link work for longer, at the same address", Args: cobra.ExactArgs(1),
		Long:    "LINK is the whole link, its token, or its id in `share ls --json`. The link must not have expired.",
		Example: "  honeyant share extend https://files.example.org/.honeyant/link/TOKEN/ --for 30d",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := linkID(args[0])
			switch {
			case err != nil:
				return err
			case life.fromNow() != 0:
				change.Until = time.Now().Add(life.fromNow())
			case !change.ByName:
				return command.Usagef("give --for with a time such as 30d, or --by-name")
			}
			l, err := links.Store(o.accounts()).Change(cmd.Context(), id, change)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, newListedLink(l, links.Unknown))
			}
			return o.done("Changed the link. It expires on " + l.Expires.Local().Format("2006-01-02 15:04 MST") + ".")
		},
	}
	c.Flags().Var(&life, "for", "how long the link works from now, or its last day")
	c.Flags().BoolVar(&change.ByName, "by-name", false, byNameHelp)
	return c
}
