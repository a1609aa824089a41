// This file defines the record in which the leader tracks a change of sites or services, for
// commands and status to read. The record names definitions, and contains none.

package spec

import (
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
)

// ChangePrefix, with an ID, is the key of a Change.
const ChangePrefix = "changes/"

// ChangeState says how far a Change has come.
type ChangeState string

// The states of an open change.
const (
	Storing ChangeState = "storing"
	Trying  ChangeState = "trying"
	Working ChangeState = "working" // and still watched; of a pause: its services have stopped
	Undoing ChangeState = "undoing"
)

// The states in which a change ends.
const (
	Kept      ChangeState = "kept"
	TakenBack ChangeState = "taken-back"
	Failed    ChangeState = "failed"   // it stays, although it was not seen to work
	Replaced  ChangeState = "replaced" // by a later change or a removal
)

// Open reports whether the leader still acts on a change in this state.
func (s ChangeState) Open() bool { return s == Storing || s == Trying || s == Working || s == Undoing }

// Change is a change of some sites and services.
type Change struct {
	ID    string      `json:"id"`
	Began time.Time   `json:"began"`
	Ended time.Time   `json:"ended,omitzero"`
	State ChangeState `json:"state"`

	Keys  []string `json:"keys"`            // of its first definitions
	More  int      `json:"more,omitempty"`  // the number of the others
	Pause bool     `json:"pause,omitempty"` // it stops services, and is always taken back
	// A pause is of a deploy, of a database's upgrade, or else of a restore.
	Migration bool `json:"migration,omitempty"`
	Upgrade   bool `json:"upgrade,omitempty"`

	App     string `json:"app,omitempty"`     // if it deploys, restarts or pauses only that application
	Release int    `json:"release,omitempty"` // that it makes live

	// Unvisited is true until the gates may let visitors reach that release.
	Unvisited bool `json:"unvisited,omitempty"`
	// Beside is the release whose copies serve until then, if there are any. It needs level 9.
	Beside Release `json:"beside,omitzero"`

	Worked bool      `json:"worked,omitempty"` // at first, so its command has reported success
	Why    []Problem `json:"why,omitempty"`    // it has failed, in sentences
}

// Subject names what is changed.
func (c *Change) Subject() string {
	switch {
	case c.Release != 0:
		return fmt.Sprintf("release %d of %s", c.Release, c.App)
	case c.App != "":
		return "the application " + c.App
	}
	var names []string
	for _, key := range c.Keys {
		name := strings.TrimPrefix(key, registry.Sites)
		if path, ok := strings.CutPrefix(key, registry.Services); ok {
			name = "the service in /" + path
		} else if key == DNSProviderKey {
			name = "the DNS provider"
		}
		names = append(names, name)
	}
	if c.More > 0 {
		names = append(names, fmt.Sprintf("%d more", c.More))
	}
	return Listed(names)
}

// Purpose names what a pause is for, with its article.
func (c *Change) Purpose() string {
	switch {
	case c.Migration:
		return "a migration"
	case c.Upgrade:
		return "an upgrade"
	}
	return "a restore"
}
