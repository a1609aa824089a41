// Package setup keeps in the colony's metadata what a machine was told to serve: its exports, its
// gateway's sites and users, and its services. Backups then have it, and another machine can take
// a lost one's place. See doc/guides/disaster.md.
package setup

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/config"
)

// The names of a Setup's files.
const (
	Exports   = "exports.json"
	Mounts    = "mounts.json"
	Gateway   = "gateway/"
	Caddyfile = Gateway + "Caddyfile"
	Sites     = Caddyfile + ".added"
	Users     = Gateway + "gateway-users"
	Services  = "services/"
)

// Setup is the files of one machine.
type Setup struct {
	Files   map[string][]byte `json:"files"`
	Omitted []string          `json:"omitted,omitempty"` // too large, or unreadable
}

// Dirs are the directories that a machine has those files in.
type Dirs struct{ Node, Gateway, Units string }

// PlacesOf returns the usual places, for the node in dir.
func PlacesOf(dir string) Dirs {
	return Dirs{Node: dir, Gateway: filepath.Dir(dist.GatewayConfig), Units: "/etc/systemd/system"}
}

// maxBytes bounds the files of a Setup together, before compression.
const maxBytes = 512 << 10

// Gather reads a machine's files. The result is empty if the machine serves nothing.
func Gather(p Dirs) (s Setup) {
	s.Files = map[string][]byte{}
	s.add(Exports, p.Node)
	for _, name := range []string{Sites, Caddyfile, Users} {
		s.add(name, p.Gateway)
	}
	var sites []struct{ Users string }
	_ = json.Unmarshal(s.Files[Sites], &sites) // the gateway reports a damaged file
	for _, site := range sites {
		if filepath.Dir(site.Users) == p.Gateway {
			s.add(Gateway+filepath.Base(site.Users), p.Gateway)
		}
	}
	units, _ := os.ReadDir(p.Units) // a machine without systemd has none
	for _, unit := range units {
		if name := unit.Name(); unit.Type().IsRegular() && strings.HasSuffix(name, ".service") && !strings.HasPrefix(name, "honeyant") {
			if text, _ := read(filepath.Join(p.Units, name)); bytes.Contains(text, []byte("honeyant run")) || bytes.Contains(text, []byte("honeyant-mount@")) {
				s.add(Services+name, p.Units)
			}
		}
	}
	if !s.empty() {
		s.add(Mounts, p.Node)
		s.add(config.FileName, p.Node)
	}
	return s
}

func (s *Setup) empty() bool { return len(s.Files)+len(s.Omitted) == 0 }

func read(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxBytes+1))
}

func (s *Setup) add(name, dir string) {
	if s.Files[name] != nil || slices.Contains(s.Omitted, name) {
		return
	}
	text, err := read(filepath.Join(dir, path.Base(name)))
	size := len(text)
	for _, other := range s.Files {
		size += len(other)
	}
	switch rest := string(bytes.TrimSpace(text)); {
	case errors.Is(err, fs.ErrNotExist), err == nil && (rest == "" || rest == "[]" || rest == "null"):
	case err != nil, size > maxBytes:
		s.Omitted = append(s.Omitted, name)
	default:
		s.Files[name] = text
	}
}
