//go:build linux && !desk

// A site hides the directory of another only while that one has it.
//
// Invariant: a command that ends this says so. A script is not asked.

package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting/changes"
)

func askToUncover(before, after []storedSite) error {
	lines := uncovered(before, after, "would then publish", "first")
	if len(lines) == 0 || !command.IsTerminal(os.Stdin) {
		return nil
	}
	return confirm(strings.Join(lines, "\n"), false)
}

func warnOfUncovered(before, after []storedSite) {
	for _, text := range uncovered(before, after, "now publishes", "at once") {
		printWarning(text)
	}
}

// uncovered says which sites no longer hide a directory of another after a change.
func uncovered(before, after []storedSite, verb, when string) (lines []string) {
	for _, old := range before {
		for _, c := range old.Claims() {
			keeps := func(s storedSite) bool { return s.PHP == c.Dir || slices.Contains(s.Writable(), c.Dir) }
			if slices.ContainsFunc(after, keeps) {
				continue
			}
			for _, s := range after {
				top := s.Root + s.PHP
				if s.Name != old.Name && top != c.Dir && changes.Within(c.Dir, top) && s.Claims()[0].LeavesOut(c.Use) {
					text := fmt.Sprintf("%s %s the colony's directory %s. If its files are private, move them away %s.", s.Name, verb, c.Dir, when)
					lines = append(lines, command.Clean(text))
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(lines)))
}
