// This file names the programs that an application may need on a machine; package supply installs
// them. The list is fixed, so nothing stored in a colony can name a package.

package spec

import (
	"cmp"
	"slices"
	"strings"
)

// The needs that are not named after a database recipe or an interpreter.
const (
	NeedPHP       = "php"        // PHP-FPM, for the pools that the colony starts
	NeedSharedPHP = "shared-php" // the distribution's own PHP-FPM, running
	NeedCompose   = "compose"
	NeedPip       = "pip"
	NeedVenv      = "venv" // for python3 -m venv
)

// Interpreters are the first words of a command that a package of the distribution provides.
var Interpreters = []string{"python3", "node", "npm", "ruby", "bundle", "composer"}

// PHPDriver returns the need for PHP's extension that talks to a recipe's server.
func PHPDriver(recipe string) string { return NeedPHP + "-" + recipe }

// AppNeeds returns what the machines need for an application. recipe is its database, or "".
func AppNeeds(kind AppKind, command []string, recipe string) (needs []string) {
	switch {
	case kind == PHPApp:
		needs = append(needs, NeedPHP)
	case kind == ComposeApp:
		needs = append(needs, NeedCompose)
	case len(command) == 3 && command[0] == "sh" && command[1] == "-c":
		needs = LineNeeds(command[2])
	default:
		needs = commandNeeds(command)
	}
	if recipe != "" {
		needs = append(needs, recipe)
	}
	if recipe != "" && kind == PHPApp {
		needs = append(needs, PHPDriver(recipe))
	}
	return needs
}

// LineNeeds returns the needs of the commands in some lines for a shell. It knows no quotes.
func LineNeeds(lines ...string) (needs []string) {
	isSeparator := func(c rune) bool { return strings.ContainsRune(";&|()\n", c) }
	for command := range strings.FieldsFuncSeq(strings.Join(lines, "\n"), isSeparator) {
		words := strings.Fields(command)
		for len(words) > 0 && (words[0] == "exec" || words[0] == "env" || strings.Contains(words[0], "=")) {
			words = words[1:]
		}
		needs = append(needs, commandNeeds(words)...)
	}
	slices.Sort(needs)
	return slices.Compact(needs)
}

func commandNeeds(words []string) []string {
	if len(words) == 0 {
		return nil
	}
	switch program := cmp.Or(StandIns[words[0]], words[0]); {
	case program == "python3" && len(words) > 2 && words[1] == "-m" && (words[2] == NeedPip || words[2] == NeedVenv):
		return []string{program, words[2]}
	case program == "pip3":
		return []string{NeedPip}
	case program == "npx":
		return []string{"npm"}
	case slices.Contains(Interpreters, program):
		return []string{program}
	}
	return nil
}
