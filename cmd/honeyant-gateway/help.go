package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/manual"
	pages "github.com/honeyant/honeyant/internal/manual"
)

func newHelp(o *options) *cobra.Command {
	return command.Help{
		Program: "honeyant gateway", JSON: &o.json, Listed: manual.Pages, Also: func() (pages.Manual, error) { return manual.Codes(), nil },
		Long:    "Lists commands and pages when run without an argument. Works offline and without a running gateway.",
		Example: "  honeyant gateway help deadlines\n  honeyant gateway help GW2104\n  honeyant gateway help 固まる\n  honeyant gateway help 'binary shown as text'",
	}.Command()
}
