// This file passes the receiver's questions about ignored paths to the person's terminal. A
// receiver that asks has changed nothing, so the sender starts again with the answers.

package source

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/shell"
)

const (
	// asksOfIgnored follows the greeting of a receiver that knows Request.Include and MayAnswer.
	asksOfIgnored = " ignored"
	ignoredPrefix = "honeyant-parcel ignored "
)

// IgnoredPath is a path, or a group of files, that may be needed or may have to stay behind.
type IgnoredPath struct {
	Pattern string `json:"pattern"`        // for --include and --exclude
	Live    bool   `json:"live,omitempty"` // an earlier deploy has brought it
}

func (p IgnoredPath) String() string {
	if p.Live {
		return p.Pattern + " (deployed earlier; leaving it out removes it from the release)"
	}
	return p.Pattern
}

// Unnamed refuses a deploy until a person has said which of some paths it is to send.
type Unnamed []IgnoredPath

// List returns the paths under a heading.
func (u Unnamed) List() string {
	text := "These paths are not in git, and may be meant for this machine only:"
	for _, p := range u {
		text += "\n  " + p.String()
	}
	return text
}

func (u Unnamed) Error() string {
	flags := func(flag string) (words string) {
		for _, p := range u {
			words += " " + flag + " " + shell.Word(p.Pattern)
		}
		return words
	}
	return fmt.Sprintf("nothing was changed. %s\nChoose for each path; the colony remembers it. For uploads, use --data PATH.\nTo send:     %s\nTo leave out:%s",
		u.List(), flags("--include"), flags("--exclude"))
}

// AskOfIgnored is the receiver's last word to a sender that may answer.
func (r *Receiver) AskOfIgnored(paths Unnamed) {
	list, _ := json.Marshal(paths) // texts cannot fail
	fmt.Fprintf(r.to, "%s%s\n", ignoredPrefix, list)
}

// takeUnnamed reports whether a line of the receiver is that of AskOfIgnored.
func (s *Sender) takeUnnamed(line string) bool {
	list, found := strings.CutPrefix(line, ignoredPrefix)
	return found && json.Unmarshal([]byte(list), &s.Unnamed) == nil
}

// PatternLines returns the lines of --exclude and --include, as a .gitignore would have them.
func (r *Request) PatternLines() []string {
	lines := slices.Clone(r.Exclude)
	for _, line := range r.Include {
		lines = append(lines, "!"+line)
	}
	return lines
}

// checkIncluded refuses what later deploys would skip before the receiver could tell them better.
func (r *Request) checkIncluded() error {
	included, err := ParsePatterns(".", r.Include...)
	if err != nil {
		return fmt.Errorf("--include: %w", err)
	}
	skipped := slices.Concat(Leftovers, r.Checkout.Excluded)
	for _, e := range r.Manifest.Entries {
		if included.Match(e.Path, e.IsDir()) && skipped.Match(e.Path, e.IsDir()) {
			return fmt.Errorf("--include cannot send %s. End %s with the line: !%s", e.Path, manifest.IgnoreFile, Literal(e.Path))
		}
	}
	return nil
}

// omitIgnored fits a request to an older receiver, which sends all that is not excluded.
func (r *Request) omitIgnored() error {
	named, _ := ParsePatterns(".", r.PatternLines()...) // Pack has checked them
	named = slices.Concat(r.Checkout.Excluded, named)
	local := r.Checkout.Git.LocalSettings(r.Manifest.Entries)
	if r.EnvFile != "" {
		local[r.EnvFile] = true
	}
	for _, name := range local.Sorted() {
		if !named.Spells(name) {
			return fmt.Errorf("the colony's honeyant is older than this one, and would deploy %s. Run honeyant upgrade with all machines, or add --exclude or --include with %s",
				name, shell.Word(Literal(name)))
		}
	}
	r.Include, r.MayAnswer = nil, false
	return nil
}
