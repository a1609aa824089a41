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

	"github.com/honeyant/honeyant/config"
)

// notesFile is in the node's directory, once the engine has used a volume (doc/format/identity.md).
const notesFile = "docker.json"

// note is what the driver knows of a volume that the engine has asked for.
type note struct {
	Held bool     `json:"held,omitempty"` // this machine may own it for the engine
	Uses []string `json:"uses,omitempty"` // IDs of the engine's Mount calls without an Unmount
	Seen bool     `json:"seen,omitempty"` // the kernel has shown it in a container since Uses changed
}

// notes outlive the daemon, as containers do. They are safe for concurrent use.
type notes struct {
	path string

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
			n.all.Volumes[name] = note{Held: one.Held}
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
		one.Uses = slices.Clone(one.Uses) // readers have the old ones
		f(&one)
		n.all.Volumes[name] = one
	})
}

// forget drops the notes of volumes that are gone, unless they still have to be released.
func (n *notes) forget(gone func(name string) bool) error {
	return n.edit(func() {
		maps.DeleteFunc(n.all.Volumes, func(name string, one note) bool { return !one.Held && gone(name) })
	})
}

func (n *notes) of(name string) (_ note, known bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	one, known := n.all.Volumes[name]
	return one, known
}

func (n *notes) held() map[string]note {
	n.mu.Lock()
	defer n.mu.Unlock()
	held := maps.Clone(n.all.Volumes)
	maps.DeleteFunc(held, func(_ string, one note) bool { return !one.Held })
	return held
}

// mount is the one that containers got last. All need the same: two mounts do not share pages.
func (n *notes) mount() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.all.Mount
}

func (n *notes) setMount(path string) error { return n.edit(func() { n.all.Mount = path }) }
