package main

import (
	_ "embed"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	_ "github.com/honeyant/honeyant/doc" // sets manual.Files
	gateway "github.com/honeyant/honeyant/gateway/manual"
	"github.com/honeyant/honeyant/internal/manual"
)

//go:embed topics.md
var topics string

// newHelp finds the gateway's pages as well: who looks for words seldom knows which of the two
// programs they belong to.
func newHelp(root *cobra.Command, o *options) *cobra.Command {
	return command.Help{
		Program: "honeyant", JSON: &o.json, Also: gatewayPages,
		Listed: func() (manual.Manual, error) { return colonyPages(root) },
		Long: "Shows a command's help, a page of the manual, or one section as PAGE#HEADING. Other words are " +
			"searched for, also in the gateway's pages and log codes. Without an argument it lists all commands " +
			"and pages. Works offline and without a daemon.",
		Example: "  honeyant help node drain\n  honeyant help disaster | less\n  honeyant help failures#conflicts\n" +
			"  honeyant help 'no space left on device'\n  honeyant help 遅い\n  honeyant help GW2104",
	}.Command()
}

// colonyPages returns the manual. Commands and the gateway's pages keep their names, so a page of
// the same name is called after its directory too, as guides/trash is.
func colonyPages(root *cobra.Command) (manual.Manual, error) {
	others, err := gateway.Pages()
	if err != nil {
		return nil, err
	}
	return manual.ReadBook("honeyant", manual.Files, topics, func(name string) bool {
		_, isPage := others.Find(name)
		return isPage || slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == name || c.HasAlias(name) })
	})
}

func gatewayPages() (manual.Manual, error) {
	all, err := gateway.Pages()
	return append(all, gateway.Codes()...), err
}
