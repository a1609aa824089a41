package server

import (
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// A closed gate allows no probe, and the daemon must still know which names lead to it.
func TestASiteNamesItsApplicationWithoutAProbe(t *testing.T) {
	dir := t.TempDir()
	m := newMonitor(dir, door.Node{})
	m.contact = newContact(registry.Client{}, filepath.Join(dir, "others"))
	m.show([]target{
		newTarget("shop.test", Addition{Gate: string(spec.GateOf(dir, "shop"))}, nil),
		newTarget("plain.test", Addition{}, nil),
	})
	reports, _, _ := m.look(t.Context(), nil, false)
	if reports[0].Release != (spec.Release{App: "shop"}) || reports[1].Release != (spec.Release{}) {
		t.Errorf("%+v", reports)
	}
}
