// This file tells a front end, such as WebDAV or S3, whether it belongs to the colony. Caddy makes
// them from JSON, which cannot carry a connection, so each finds the colony by the users file that
// it names.
//
// Only the gateway's copy of the colony's users is registered. A machine's own doors find nothing.

package access

import (
	"path"
	"path/filepath"
	"sync"

	"github.com/honeyant/honeyant/api/registry"
)

// Colony is the colony as one door sees it.
type Colony struct {
	Registry registry.Client
	Mount    string // where this gateway has the volume
	Dir      string // the door's directory, from the volume's root
}

var colonies sync.Map // Colony without Dir, by its users file

// RegisterColony makes the doors with this users file the colony's.
func RegisterColony(usersFile string, r registry.Client, mount string) {
	colonies.Store(usersFile, Colony{Registry: r, Mount: mount})
}

// UnregisterColony undoes Register.
func UnregisterColony(usersFile string) { colonies.Delete(usersFile) }

// RegisteredColony returns the colony of the door that serves dir, or nil for a door of this
// machine.
func RegisteredColony(usersFile, dir string) *Colony {
	found, ok := colonies.Load(usersFile)
	if !ok {
		return nil
	}
	c := found.(Colony)
	below, err := filepath.Rel(c.Mount, dir)
	if err != nil || !filepath.IsLocal(below) {
		return nil
	}
	c.Dir = path.Join("/", below)
	return &c
}
