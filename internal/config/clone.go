package config

// A daemon that was refused as a clone answers no command. Its marker tells commands why.

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/internal/host/howto"
)

// CloneFile exists while another machine has this one's identity. Its first line is that address.
func (l Layout) CloneFile() string { return l.at("clone") }

// ErrClone means that the colony has refused this machine for that reason.
var ErrClone = errors.New("this machine has the same identity as another member")

// RefusedAsClone returns ErrClone with what to do, or nil if the node in dir was not refused.
func RefusedAsClone(dir string) error {
	file := Layout(dir).CloneFile()
	text, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	other, _, _ := strings.Cut(string(text), "\n")
	return fmt.Errorf("%w, at %s: one is an image of the other. To make this one a new member, %s. "+
		"To let it replace the other, shut that down for good, and delete %s here. See: honeyant help clones", ErrClone, other, howto.JoinAnew("here"), file)
}
