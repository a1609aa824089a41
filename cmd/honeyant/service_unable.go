//go:build linux && !desk

// This file shows why machines cannot run a service. Each cause is printed once, with its remedy.

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// showUnable names the machines with the same lack together. about follows "cannot run".
func showUnable(w io.Writer, about string, all []deploy.UnableMachine) {
	for i, first := range all {
		same := func(u deploy.UnableMachine) bool { return u.Problem == first.Problem }
		if slices.ContainsFunc(all[:i], same) {
			continue
		}
		var names []string
		for _, u := range all {
			if same(u) {
				names = append(names, u.Machine)
			}
		}
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), fmt.Sprintf("%s cannot run %s: %s.", enumerate(names, "and"), about, first.Text))
		fmt.Fprintln(w, " ", command.Clean(first.Do)) // a command must stay on one line
	}
}

// enumerate returns a list such as "a, b or c".
func enumerate(names []string, last string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " " + last + " " + names[len(names)-1]
}
