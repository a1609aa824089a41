package locks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func TestNameUsedAsALockHasOneHolder(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1, Namespaces: true})
	other, m := c.Machines[0], c.Machines[1]
	rivals := func(t *testing.T, dir string) (first, second *program) {
		must(t, os.Mkdir(filepath.Join(m.Mount, dir), 0o755))
		first = start(t, "first", filepath.Join(m.Mount, dir), "")
		first.gets("ok", "open x.own")
		return first, start(t, "second", filepath.Join(other.Mount, dir), "")
	}
	t.Run("isolated", func(t *testing.T) {
		first, second := rivals(t, "isolated")
		calls := []string{"mkdir a", "excl b", "symlink c", "link x"}
		first.gets("ok", calls...)
		m.Cut(true)
		defer m.Cut(false)
		second.gets("ok", "open x.own")
		second.gets("EEXIST", calls...)
	})
	t.Run("policy", func(t *testing.T) {
		dir := filepath.Join(m.Mount, "policy")
		must(t, os.Mkdir(dir, 0o755))
		if out := m.OK("policy", "set", dir, "names=sync").Out; !strings.Contains(out, "names=sync") {
			t.Errorf("policy set printed %q", out)
		}
		first, second := rivals(t, "policy/below")
		var calls []string
		for _, name := range "abcdefghijklmnop" {
			calls = append(calls, "mkdir "+string(name))
		}
		first.gets("ok", calls...)
		m.Cut(true)
		defer m.Cut(false)
		second.gets("EEXIST", calls...)
	})
	// The next daemon gets the call again, and must not take its record in the ledger for success.
	t.Run("daemon killed during the call", func(t *testing.T) {
		first, second := rivals(t, "killed")
		first.gets("ok", "fsync x.own", "mkdir a")
		m.Cut(true)
		first.send("link x")
		time.Sleep(500 * time.Millisecond)
		m.Crash()
		second.gets("ok", "mkdir x")
		m.Cut(false)
		m.Start()
		if got := first.answer(); got != "EEXIST" {
			t.Errorf("link: %s, want EEXIST", got)
		}
	})
}
