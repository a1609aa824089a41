// This file stores whether this machine runs the colony's sites and services. Allowing that gives
// every member power over the machine, so only its own root writes the setting.

package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/config"
)

// AllowedRolesFile is in the node's directory. It has one word on each line.
const AllowedRolesFile = "allowed"

// AllowedRoles is what a machine lets the colony do on it.
type AllowedRoles struct {
	Sites    bool `json:"sites"`    // publish what its gateway can read or reach, and run PHP
	Services bool `json:"services"` // run commands, also as root
}

// ParseAllowedRoles reads the words "sites" and "services".
func ParseAllowedRoles(words []string) (c AllowedRoles, _ error) {
	for _, word := range words {
		switch word {
		case "sites":
			c.Sites = true
		case "services":
			c.Services = true
		default:
			return AllowedRoles{}, fmt.Errorf("%q is nothing that a machine can allow: write sites, services or both", word)
		}
	}
	return c, nil
}

// Words is the opposite of ParseAllowedRoles.
func (c AllowedRoles) Words() (words []string) {
	if c.Sites {
		words = append(words, "sites")
	}
	if c.Services {
		words = append(words, "services")
	}
	return words
}

// LoadAllowedRoles reads a node's consent. After an error, nothing is known to be allowed or
// withdrawn.
func LoadAllowedRoles(nodeDir string) (AllowedRoles, error) {
	text, err := os.ReadFile(filepath.Join(nodeDir, AllowedRolesFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	words := strings.Fields(string(text))
	return AllowedRoles{Sites: slices.Contains(words, "sites"), Services: slices.Contains(words, "services")}, err
}

// Save replaces a node's consent.
func (c AllowedRoles) Save(nodeDir string) error {
	text := strings.Join(c.Words(), "\n") + "\n"
	return config.WriteFile(filepath.Join(nodeDir, AllowedRolesFile), []byte(text), 0o600)
}
