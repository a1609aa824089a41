//go:build linux && !desk

// This file shows a running or failed migration in `app ls`, in the same words as status.

package main

import (
	"fmt"
	"io"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func (l *listedApp) noteMigration(all []spec.MigrationReport) {
	for _, r := range all {
		if r.App != l.Name {
			continue
		}
		l.Migration = &r
		switch {
		case r.Open && r.Undone:
			l.State = "undoing a migration"
		case r.Open:
			l.State = "migrating"
		}
	}
}

func showMigrationReport(w io.Writer, r *spec.MigrationReport) {
	if r == nil {
		return
	}
	fmt.Fprintln(w)
	command.PrintText(w, command.Paint(w, command.Warn, "! "), r.Title()+" "+r.Data())
	if !r.Open || r.Stuck != "" {
		command.Printf(w, "  %s\n", r.Do())
	}
}
