//go:build linux && !desk && !demo

package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/capacity/report"
	"github.com/honeyant/honeyant/cmd/internal/measure"
)

func newBenchReport(o *options) *cobra.Command {
	r := &measure.Report{}
	c := &cobra.Command{
		Use:     "report",
		Aliases: []string{"verdict"},
		Short:   "Write a report of all measurements",
		Long: "Writes a self-contained HTML page and prints its tables. --charts also saves each chart as " +
			"SVG and PNG. If nothing has been measured, the report shows sample figures from 2020.",
		Example: "  honeyant bench report                       # honeyant-report.html and tables\n  honeyant bench report -o - > page.html\n  honeyant bench report --markdown -o '' > report.md\n  honeyant bench report --charts pictures --dark",
		Args:    cobra.NoArgs,
		RunE: interruptible(func(ctx context.Context, _ []string) error {
			r.Console = o.console()
			return r.Run(ctx, os.Stdout)
		}),
	}
	addPriceFlags(c, &r.Prices)
	f := c.Flags()
	f.StringVarP(&r.Page, "output", "o", "honeyant-report.html", "output file; - for standard output, '' for no page")
	f.StringVar(&r.Charts, "charts", "", "directory for SVG and PNG charts")
	f.BoolVar(&r.Dark, "dark", false, "draw --charts on a dark background")
	f.IntVar(&r.Width, "width", report.WideWidth, "width of --charts in pixels")
	f.BoolVar(&r.Markdown, "markdown", false, "print the tables as Markdown")
	f.BoolVar(&r.Sample, "sample", false, "use the sample figures of 2020")
	f.StringVar(&r.History, "history", "", "history of measurements (default: this machine's)")
	return c
}
