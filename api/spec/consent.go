// To follow the colony's sites or services is to give every member power over this machine.
//
// Invariant: only this machine's root writes the file. Nothing from the colony does.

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

// ConsentFile is in the node's directory. It has one word on each line.
const ConsentFile = "allowed"

// Consent is what a machine lets the colony do on it.
type Consent struct {
	Sites    bool `json:"sites"`    // publish what its gateway can read or reach, and run PHP
	Services bool `json:"services"` // run commands, also as root
}

// ParseConsent reads the words "sites" and "services".
func ParseConsent(words []string) (c Consent, _ error) {
	for _, word := range words {
		switch word {
		case "sites":
			c.Sites = true
		case "services":
			c.Services = true
		default:
			return Consent{}, fmt.Errorf("%q is nothing that a machine can allow: write sites, services or both", word)
		}
	}
	return c, nil
}

// Words is the opposite of ParseConsent.
func (c Consent) Words() (words []string) {
	if c.Sites {
		words = append(words, "sites")
	}
	if c.Services {
		words = append(words, "services")
	}
	return words
}

// LoadConsent reads a node's consent. After an error, nothing is known to be allowed or withdrawn.
func LoadConsent(nodeDir string) (Consent, error) {
	text, err := os.ReadFile(filepath.Join(nodeDir, ConsentFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	words := strings.Fields(string(text))
	return Consent{Sites: slices.Contains(words, "sites"), Services: slices.Contains(words, "services")}, err
}

// Save replaces a node's consent.
func (c Consent) Save(nodeDir string) error {
	text := strings.Join(c.Words(), "\n") + "\n"
	return config.WriteFile(filepath.Join(nodeDir, ConsentFile), []byte(text), 0o600)
}
