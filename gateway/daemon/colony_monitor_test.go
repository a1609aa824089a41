package daemon

import (
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/internal/door"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// A closed gate allows no probe, and the daemon must still know which names lead to it.
func TestASiteNamesItsApplicationWithoutAProbe(t *testing.T) {
	dir := t.TempDir()
	m := newMonitor(dir, door.Node{})
	m.contact = newContact(registry.Client{}, filepath.Join(dir, "others"))
	m.show([]target{
		newTarget("shop.test", Addition{Gate: string(hosting.GateOf(dir, "shop"))}, nil),
		newTarget("plain.test", Addition{}, nil),
	})
	reports, _, _ := m.look(t.Context(), nil, false)
	if reports[0].Release != (hosting.Release{App: "shop"}) || reports[1].Release != (hosting.Release{}) {
		t.Errorf("%+v", reports)
	}
}
