package docker

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/config"
)

// notesFile is in the node's directory, once the engine has used a volume (doc/format/identity.md).
const notesFile = "docker.json"

// note is what the driver knows of a volume that the engine has asked for.
type note struct {
	Held    bool `json:"held,omitempty"`    // this machine may own it for the engine
	Entered bool `json:"entered,omitempty"` // the colony may list this machine as a user

	// An ID for each Mount call without an Unmount. `docker cp` repeats that of its container.
	Uses   []string `json:"uses,omitempty"`
	Guests []string `json:"guests,omitempty"` // those that need no ownership
	Engine string   `json:"engine,omitempty"` // that called Mount last; see processOf
	Seen   bool     `json:"seen,omitempty"`   // the kernel has shown it in a container since the last call

	starting int       // Mount calls in progress
	shown    time.Time // when this daemon last had a sign of the counted uses
	recorded bool      // the colony does list this machine
}

// counts reports whether the engine has a use that it has not ended.
func (n note) counts() bool { return len(n.Uses)+len(n.Guests) > 0 }

// open reports whether the volume is still to be given up.
func (n note) open() bool { return n.Held || n.Entered }

// notes outlive the daemon, as containers do. They are safe for concurrent use.
type notes struct {
	path    string
	adopted atomic.Bool

	mu    sync.Mutex // guards all below
	saved []byte
	all   struct {
		Boot    string          `json:"boot"`
		Mount   string          `json:"mount,omitempty"`
		Volumes map[string]note `json:"volumes"`
	}
}

// loadNotes forgets the uses from before this boot.
func loadNotes(dir, boot string, log *slog.Logger) *notes {
	n := &notes{path: filepath.Join(dir, notesFile)}
	raw, err := os.ReadFile(n.path)
	if err == nil {
		err = json.Unmarshal(raw, &n.all)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Warn("docker: cannot read which volumes are in use; see `honeyant owner ls`, and release those without a container", "file", n.path, "error", err)
	}
	if n.all.Volumes == nil {
		n.all.Volumes = map[string]note{}
	}
	if n.all.Boot != boot {
		for name, one := range n.all.Volumes {
			n.all.Volumes[name] = note{Held: one.Held, Entered: one.Entered}
		}
	}
	n.all.Boot = boot
	n.saved, _ = json.Marshal(n.all) // strings and flags always encode
	return n
}

// edit writes the file if f has changed something, or the last write failed.
func (n *notes) edit(f func()) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	raw, err := json.Marshal(n.all)
	if err != nil || bytes.Equal(raw, n.saved) {
		return err
	}
	if err = config.WriteFile(n.path, raw, 0o600); err == nil {
		n.saved = raw
	}
	return err
}

// change edits the note of a volume, and makes one if there is none.
func (n *notes) change(name string, f func(*note)) error {
	return n.edit(func() {
		one := n.all.Volumes[name]
		one.Uses, one.Guests = slices.Clone(one.Uses), slices.Clone(one.Guests) // readers have the old ones
		f(&one)
		n.all.Volumes[name] = one
	})
}

// forget drops the notes of volumes that are gone, unless they still have to be released.
func (n *notes) forget(gone func(name string) bool) error {
	return n.edit(func() {
		maps.DeleteFunc(n.all.Volumes, func(name string, one note) bool { return !one.open() && gone(name) })
	})
}

func (n *notes) of(name string) (_ note, known bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	one, known := n.all.Volumes[name]
	return one, known
}

// adopt opens the notes of the volumes that containers have, once. Version 0.3.0 did not count the
// uses of shared ones.
func (n *notes) adopt(bound map[string]volumes.Use) error {
	if n.adopted.Swap(true) {
		return nil
	}
	return n.edit(func() {
		for name, one := range n.all.Volumes {
			one.Entered = one.Entered || bound[name].Need != volumes.Nothing
			n.all.Volumes[name] = one
		}
	})
}

// open returns the names of the volumes that are still to be given up, sorted.
func (n *notes) open() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.all.Volumes)), func(name string) bool { return !n.all.Volumes[name].open() })
}

// mount is the one that containers got last. All need the same: two mounts do not share pages.
func (n *notes) mount() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.all.Mount
}

func (n *notes) setMount(path string) error { return n.edit(func() { n.all.Mount = path }) }
