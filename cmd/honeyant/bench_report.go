//go:build linux && !desk && !demo

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/advice"
	"github.com/honeyant/honeyant/advice/report"
	"github.com/honeyant/honeyant/bench"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/host/ephemeral"
)

// reportOptions are the flags of honeyant bench report.
type reportOptions struct {
	*options
	price            priceOptions
	out, charts      string
	dir              string
	markdown, sample bool
	dark             bool
	width            int
}

func newBenchReport(o *options) *cobra.Command {
	r := &reportOptions{options: o}
	c := &cobra.Command{
		Use:     "report",
		Aliases: []string{"verdict"},
		Short:   "Write a report of all measurements",
		Long: "Writes a self-contained HTML page and prints its tables. --charts also saves each chart as " +
			"SVG and PNG. If nothing has been measured, the report shows sample figures from 2020.",
		Example: "  honeyant bench report                       # honeyant-report.html and tables\n  honeyant bench report -o - > page.html\n  honeyant bench report --markdown -o '' > report.md\n  honeyant bench report --charts pictures --dark",
		Args:    cobra.NoArgs,
		RunE:    interruptible(func(ctx context.Context, _ []string) error { return r.run(ctx, os.Stdout) }),
	}
	r.price.flags(c)
	f := c.Flags()
	f.StringVarP(&r.out, "output", "o", "honeyant-report.html", "output file; - for standard output, '' for no page")
	f.StringVar(&r.charts, "charts", "", "directory for SVG and PNG charts")
	f.BoolVar(&r.dark, "dark", false, "draw --charts on a dark background")
	f.IntVar(&r.width, "width", report.WideWidth, "width of --charts in pixels")
	f.BoolVar(&r.markdown, "markdown", false, "print the tables as Markdown")
	f.BoolVar(&r.sample, "sample", false, "use the sample figures of 2020")
	f.StringVar(&r.dir, "history", "", "history of measurements (default: this machine's)")
	return c
}

// reportAnswer is what --json prints.
type reportAnswer struct {
	Page     string           `json:"page,omitempty"`
	Pictures []string         `json:"pictures,omitempty"`
	Verdicts []string         `json:"verdicts"`
	Warnings []string         `json:"warnings,omitempty"`
	Rankings []advice.Ranking `json:"rankings"`
	Runs     []*bench.Run     `json:"runs"`
}

func (r *reportOptions) run(ctx context.Context, w io.Writer) error {
	if r.width < 200 || r.width > 4000 {
		return command.Usagef("--width must be between 200 and 4000 pixels")
	}
	for _, path := range []string{r.out, r.charts} {
		if path == "" || path == "-" {
			continue
		}
		if err := ephemeral.Refuse(path); err != nil {
			return command.Usage(err)
		}
	}
	table, unit, err := r.price.load(r.options)
	if err != nil {
		return err
	}
	runs, _, err := loadOrSample(r.options, r.dir, r.sample)
	if err != nil {
		return err
	}
	if r.dir == "" && !r.sample {
		runs = asInColony(ctx, r.options, runs, table)
	}
	made, err := report.Build(report.Options{Runs: runs, Table: table, Unit: unit, Now: time.Now()})
	if err != nil {
		return err
	}
	a := reportAnswer{Verdicts: made.Verdicts, Warnings: made.Warnings, Runs: runs}
	if r.out != "" {
		var page bytes.Buffer
		if err := made.WriteHTML(&page); err != nil {
			return err
		}
		if r.out == "-" {
			_, err := w.Write(page.Bytes())
			return err
		}
		if err := replaceFile(r.out, page.Bytes()); err != nil {
			return err
		}
		a.Page = r.out
	}
	if r.charts != "" {
		if a.Pictures, err = r.pictures(made); err != nil {
			return err
		}
	}
	switch {
	case r.json:
		if a.Rankings, err = report.Rank(table, runs); err != nil {
			return err
		}
		return command.PrintJSON(w, a)
	case r.markdown:
		return made.WriteMarkdown(w)
	}
	showReport(w, made)
	if a.Page != "" {
		command.Printf(w, "\nThe page is %s.\n", a.Page)
	}
	if r.charts != "" {
		command.Printf(w, "%d pictures are in %s.\n", len(a.Pictures), r.charts)
	}
	return nil
}

func (r *reportOptions) pictures(made *report.Report) (names []string, err error) {
	if err := os.MkdirAll(r.charts, 0o755); err != nil {
		return nil, err
	}
	for i := range made.Charts {
		c := &made.Charts[i]
		for suffix, png := range map[string]bool{".svg": false, ".png": true} {
			picture, err := c.Draw(report.Look{Dark: r.dark, PNG: png, Width: r.width, Title: true})
			if err != nil {
				return names, err
			}
			name := filepath.Join(r.charts, c.ID+suffix)
			if err := replaceFile(name, picture); err != nil {
				return names, err
			}
			names = append(names, name)
		}
	}
	return names, nil
}

// replaceFile writes beside and renames, so that nothing half-written is ever found.
func replaceFile(name string, content []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".honeyant-*")
	if err != nil {
		return honeyant.E("report", honeyant.Permission, name, err)
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Chmod(0o644)
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return err
}

func showReport(w io.Writer, r *report.Report) {
	command.Printf(w, "%s\n%s\n", r.Title, r.Subtitle)
	for _, v := range slices.Concat(r.Warnings, r.Verdicts) {
		command.Printf(w, "  %s\n", v)
	}
	for _, t := range r.AllTables() {
		command.Printf(w, "\n%s\n", t.Title)
		command.PrintTable(w, t.Header, t.Rows)
		if t.Note != "" {
			command.Printf(w, "%s\n", t.Note)
		}
	}
	fmt.Fprintln(w)
	for _, c := range r.Cards {
		for _, n := range c.Notes {
			command.Printf(w, "%s: %s\n", c.Name, n)
		}
	}
	for _, m := range r.Missing {
		command.Printf(w, "Not measured yet: %s\n", m)
	}
}
