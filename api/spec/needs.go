// This file names the programs that an application may need on a machine; package supply installs
// them. The list is fixed, so nothing stored in a colony can name a package.

package spec

import (
	"slices"
)

// The needs that are not named after a database recipe or an interpreter.
const (
	NeedPHP       = "php"        // PHP-FPM, for the pools that the colony starts
	NeedSharedPHP = "shared-php" // the distribution's own PHP-FPM, running
	NeedCompose   = "compose"
)

// Interpreters are the first words of a command that a package of the distribution provides.
var Interpreters = []string{"python3", "node", "npm", "ruby", "bundle"}

// PHPDriver returns the need for PHP's extension that talks to a recipe's server.
func PHPDriver(recipe string) string { return NeedPHP + "-" + recipe }

// AppNeeds returns what the machines need for an application. recipe is its database, or "".
func AppNeeds(kind AppKind, command []string, recipe string) (needs []string) {
	switch {
	case kind == PHPApp:
		needs = append(needs, NeedPHP)
	case kind == ComposeApp:
		needs = append(needs, NeedCompose)
	case len(command) > 0 && slices.Contains(Interpreters, command[0]):
		needs = append(needs, command[0])
	}
	if recipe != "" {
		needs = append(needs, recipe)
	}
	if recipe != "" && kind == PHPApp {
		needs = append(needs, PHPDriver(recipe))
	}
	return needs
}
