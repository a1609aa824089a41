package main

import (
	"embed"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	gateway "github.com/honeyant/honeyant/gateway/manual"
	"github.com/honeyant/honeyant/internal/ui/manual"
)

//go:embed pages/*.md
var pages embed.FS

// newHelp finds the gateway's pages as well: who looks for words seldom knows which of the two
// programs they belong to.
func newHelp(o *options) *cobra.Command {
	return command.Help{
		Program: "honeyant", JSON: &o.json, Listed: colonyPages, Also: gatewayPages,
		Long: "Lists commands and pages when run without an argument. Also searches the gateway's pages " +
			"and log codes. Works offline and without a daemon.",
		Example: "  honeyant help node drain\n  honeyant help full\n  honeyant help 'no space left on device'\n  honeyant help 遅い\n  honeyant help GW2104",
	}.Command()
}

func colonyPages() (manual.Manual, error) {
	files, err := fs.Sub(pages, "pages")
	if err != nil {
		return nil, err
	}
	return manual.Read(files)
}

func gatewayPages() (manual.Manual, error) {
	all, err := gateway.Pages()
	return append(all, gateway.Codes()...), err
}
