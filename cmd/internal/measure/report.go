//go:build !demo

// This file writes the report's page, pictures and tables. Each file is replaced atomically.

package measure

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/report"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/costs"
	"github.com/honeyant/honeyant/internal/host/diskspace"
)

// Report is one run of `honeyant bench report`.
type Report struct {
	Console          console.Console
	Prices           costs.Prices
	Page             string // its file; - for standard output, "" for none
	Charts           string // their directory
	History          string
	Markdown, Sample bool
	Dark             bool
	Width            int
}

// ReportAnswer is what --json prints.
type ReportAnswer struct {
	Page     string           `json:"page,omitempty"`
	Pictures []string         `json:"pictures,omitempty"`
	Verdicts []string         `json:"verdicts"`
	Warnings []string         `json:"warnings,omitempty"`
	Rankings []advice.Ranking `json:"rankings"`
	Runs     []*bench.Run     `json:"runs"`
}

// Run writes the files, and prints the tables on w.
func (r *Report) Run(ctx context.Context, w io.Writer) error {
	if r.Width < 200 || r.Width > 4000 {
		return command.Usagef("--width must be between 200 and 4000 pixels")
	}
	for _, path := range []string{r.Page, r.Charts} {
		if path == "" || path == "-" {
			continue
		}
		if err := diskspace.RefuseEphemeral(path); err != nil {
			return command.Usage(err)
		}
	}
	table, unit, err := r.Prices.Load(r.Console.Dir)
	if err != nil {
		return err
	}
	runs, _, err := costs.LoadOrSample(r.Console, r.History, r.Sample)
	if err != nil {
		return err
	}
	if r.History == "" && !r.Sample {
		runs = costs.AsInColony(ctx, r.Console, runs, table)
	}
	made, err := report.Build(report.Options{Runs: runs, Table: table, Unit: unit, Now: time.Now()})
	if err != nil {
		return err
	}
	a := ReportAnswer{Verdicts: made.Verdicts, Warnings: made.Warnings, Runs: runs}
	if r.Page != "" {
		var page bytes.Buffer
		if err := made.WriteHTML(&page); err != nil {
			return err
		}
		if r.Page == "-" {
			_, err := w.Write(page.Bytes())
			return err
		}
		if err := replaceFile(r.Page, page.Bytes()); err != nil {
			return err
		}
		a.Page = r.Page
	}
	if r.Charts != "" {
		if a.Pictures, err = r.pictures(made); err != nil {
			return err
		}
	}
	switch {
	case r.Console.JSON:
		if a.Rankings, err = report.Rank(table, runs); err != nil {
			return err
		}
		return command.PrintJSON(w, a)
	case r.Markdown:
		return made.WriteMarkdown(w)
	}
	showReport(w, made)
	if a.Page != "" {
		command.Printf(w, "\nThe page is %s.\n", a.Page)
	}
	if r.Charts != "" {
		command.Printf(w, "%d pictures are in %s.\n", len(a.Pictures), r.Charts)
	}
	return nil
}

func (r *Report) pictures(made *report.Report) (names []string, err error) {
	if err := os.MkdirAll(r.Charts, 0o755); err != nil {
		return nil, err
	}
	for i := range made.Charts {
		c := &made.Charts[i]
		for suffix, png := range map[string]bool{".svg": false, ".png": true} {
			picture, err := c.Draw(report.Look{Dark: r.Dark, PNG: png, Width: r.Width, Title: true})
			if err != nil {
				return names, err
			}
			name := filepath.Join(r.Charts, c.ID+suffix)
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
