// This file matches patterns in the syntax of .gitignore, without needing git. For a path whose
// parents do not match, it agrees with `git check-ignore`.

package source

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// Patterns are globs for whole paths, of which the last that matches decides. One that begins with
// "!" takes a match back, and one that ends with "/" matches only a directory.
type Patterns []string

var (
	literal = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "{", `\{`, "}", `\}`, "!", `\!`)
	// noChoices keeps braces from meaning more than they do to git.
	noChoices = strings.NewReplacer(`\\`, `\\`, `\{`, `\{`, `\}`, `\}`, "{", `\{`, "}", `\}`)

	unpastable = lazyregexp.New(`\p{Cc}`)
)

// macIcon is how older ignore files name the Finder's file "Icon\r".
const macIcon = "Icon\r\r"

// ignoreLine ends at a carriage return too, unless that is part of a name from macOS.
var ignoreLine = lazyregexp.New(macIcon + `|(?:\[\r+\]|[^\r\n])+`)

func ignoreLines(text string) []string { return ignoreLine.FindAllString(text, -1) }

// ParsePatterns reads the lines of a .gitignore that lies in dir. It skips one that can match
// nothing, as git does, and names it in the error.
func ParsePatterns(dir string, lines ...string) (all Patterns, err error) {
	for _, line := range lines {
		line = trimLine(line)
		if strings.Trim(line, "!/") == "" || line[0] == '#' {
			continue
		}
		p := pattern(dir, line)
		if !doublestar.ValidatePattern(p) {
			err = fmt.Errorf("%q is no pattern; write it as in a .gitignore, such as tests/ or *.log", line)
			continue
		}
		all = append(all, p)
	}
	return all, err
}

func trimLine(line string) string {
	line = strings.TrimPrefix(line, "\ufeff")
	if line == macIcon {
		return "Icon[\r]"
	}
	line = strings.TrimRight(line, "\r\n")
	trimmed := strings.TrimRight(line, " ")
	if trimmed != line && strings.HasSuffix(trimmed, `\`) {
		return trimmed + " "
	}
	return trimmed
}

func pattern(dir, line string) string {
	line, negated := strings.CutPrefix(line, "!")
	line, onlyDirs := strings.CutSuffix(line, "/")
	glob := noChoices.Replace(line)
	if !strings.Contains(glob, "/") {
		glob = "**/" + glob
	} else if strings.HasSuffix(glob, "/**") { // not the directory itself
		glob += "/*"
	}
	glob = strings.TrimPrefix(glob, "/")
	if dir != "." {
		glob = literal.Replace(dir) + "/" + glob
	} else if strings.HasPrefix(glob, "!") {
		glob = `\` + glob
	}
	if onlyDirs {
		glob += "/"
	}
	if negated {
		glob = "!" + glob
	}
	return glob
}

// Match judges a path by itself. The caller has judged its parents.
func (all Patterns) Match(name string, isDir bool) bool {
	p := all.deciding(name, isDir)
	return p != "" && p[0] != '!'
}

// Covers also judges the parents of a file.
func (all Patterns) Covers(name string) bool {
	for isDir := false; name != "." && name != "/"; name, isDir = path.Dir(name), true {
		if all.Match(name, isDir) {
			return true
		}
	}
	return false
}

// Names reports whether a pattern with "!" asks for the path.
func (all Patterns) Names(name string, isDir bool) bool {
	return strings.HasPrefix(all.deciding(name, isDir), "!")
}

// Spells is Names for a file, but not by a pattern for all that is in a directory.
func (all Patterns) Spells(name string) bool {
	p := all.deciding(name, false)
	return strings.HasPrefix(p, "!") && strings.Trim(path.Base(p), "!*") != ""
}

// deciding returns the last pattern that matches, or "".
func (all Patterns) deciding(name string, isDir bool) string {
	for _, p := range slices.Backward(all) {
		glob, onlyDirs := strings.CutSuffix(strings.TrimPrefix(p, "!"), "/")
		if (isDir || !onlyDirs) && matches(glob, name) {
			return p
		}
	}
	return ""
}

// Literal returns a line that matches one path. A control character, which nobody could paste,
// becomes a wildcard.
func Literal(name string) string {
	line := "/" + unpastable.ReplaceAllString(literal.Replace(name), "?")
	if trimmed, found := strings.CutSuffix(line, " "); found {
		return trimmed + `\ `
	}
	return line
}

func matches(glob, name string) bool {
	if base, anywhere := strings.CutPrefix(glob, "**/"); anywhere && !strings.Contains(base, "/") {
		return doublestar.MatchUnvalidated(base, path.Base(name)) // most are such, and this is quicker
	}
	return doublestar.MatchUnvalidated(glob, name)
}

// Roots returns the topmost entries that match.
func (all Patterns) Roots(entries []manifest.Entry) spec.Paths {
	roots := spec.Paths{}
	for _, e := range entries {
		if !roots.Covers(e.Path) && all.Match(e.Path, e.IsDir()) {
			roots[e.Path] = true
		}
	}
	return roots
}
