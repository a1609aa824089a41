// A change of the colony's sites must not put a Caddyfile to use that somebody is still editing.
// So the machine's own configuration is read once for each reload, and kept as text.

package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
)

// written is a Source as it was read.
type written struct {
	source  Source
	adapter string // "" for Caddy's JSON
	text    []byte
	added   []Addition
	missing bool // there was no file
}

// snapshot reads the configuration. If optional, a Caddyfile need not exist.
func (s Source) snapshot(optional bool) (w *written, err error) {
	w = &written{source: s, adapter: s.Adapter}
	if w.adapter == "" && filepath.Ext(s.File) != ".json" {
		w.adapter = "caddyfile"
	}
	if s.File != "" && w.adapter == "caddyfile" {
		if w.added, err = additionsInUse(s.File); err != nil {
			return nil, err
		}
		if optional && w.added == nil {
			w.added = []Addition{}
		}
	}
	w.text, err = s.Text()
	w.missing = w.added != nil && errors.Is(err, os.ErrNotExist) // additions need no Caddyfile
	if err != nil && !w.missing {
		return nil, err
	}
	return w, nil
}

// read adapts the configuration to Caddy's JSON. Errors of a Caddyfile name file and line.
func (s Source) read() (config []byte, warnings []string, err error) {
	w, err := s.snapshot(false)
	if err != nil {
		return nil, nil, err
	}
	return w.adapt(nil)
}

// adapt returns Caddy's JSON for the configuration and more sites.
func (w *written) adapt(more []Addition) (config []byte, warnings []string, err error) {
	s, added := w.source, w.added
	if len(more) > 0 {
		if w.adapter != "caddyfile" {
			return nil, nil, fmt.Errorf("%s is no Caddyfile, so it cannot take the colony's sites", s.Name())
		}
		added = slices.Concat(added, more)
	}
	text, err := appendSites(s.File, w.text, added)
	if err != nil {
		return nil, nil, err
	}
	if w.adapter == "" {
		return text, nil, nil
	}
	adapter := caddyconfig.GetAdapter(w.adapter)
	if adapter == nil {
		return nil, nil, fmt.Errorf("there is no configuration adapter %q", w.adapter)
	}
	config, found, err := adapter.Adapt(text, map[string]any{"filename": s.Name()})
	for _, one := range found {
		if strings.Contains(one.Message, "is not formatted") {
			continue // a matter of taste, not of meaning
		}
		warnings = append(warnings, fmt.Sprintf("%s:%d: %s", one.File, one.Line, one.Message))
	}
	if w.adapter == "caddyfile" {
		warnings = append(warnings, sizeWarnings(s.Name(), text)...)
	}
	if err == nil {
		config, err = mergeSFTP(s.File, config, added)
	}
	return config, warnings, err
}

// handwritten returns the names of the sites in the text, and "sftp" if it has that server.
func (w *written) handwritten() (names []string) {
	if w.adapter != "caddyfile" {
		return nil
	}
	blocks, _ := caddyfile.Parse(w.source.File, slices.Clone(w.text)) // adapt reports the error
	for _, block := range blocks {
		isSFTP := func(s caddyfile.Segment) bool { return s.Directive() == sftpName }
		if len(block.Keys) == 0 && slices.ContainsFunc(block.Segments, isSFTP) {
			names = append(names, sftpName)
		}
		if !block.IsNamedRoute {
			names = append(names, block.GetKeysText()...)
		}
	}
	return names
}
