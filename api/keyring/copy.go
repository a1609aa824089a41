// This file deletes a gateway's copy of the colony's keys and users when the machine stops allowing
// sites. Other files in that directory stay.

package keyring

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
)

var copied = []string{"users", "users.new", Certificates, path.Dir(Authority), path.Dir(HostKeys[0])}

// HasCopy reports whether a gateway's directory for the colony has secrets.
func HasCopy(dir string) bool {
	return slices.ContainsFunc(copied, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// DeleteCopy deletes those secrets.
func DeleteCopy(dir string) (err error) {
	for _, name := range copied {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}
