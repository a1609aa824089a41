package fleet

import (
	"errors"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestUpWithAKey(t *testing.T) {
	const key = "the-disk-key"
	root, machines := newMachines(t, "one", "two")
	o := options(t, machines)
	_, err := Up(t.Context(), options(t, machines[:1]), Plan{Key: key})
	if err := errors.Join(err, os.Remove(machines[0].at(keyFile))); err != nil { // as a reboot does
		t.Fatal(err)
	}
	before := files(t, root)
	for _, wrong := range []string{"", "another"} {
		if _, err := Up(t.Context(), o, Plan{Key: wrong}); !errors.Is(err, honeyant.NotPermitted) || !maps.Equal(before, files(t, root)) {
			t.Fatalf("key %q: got %v, want a refusal without changes", wrong, err)
		}
	}
	if _, err := Up(t.Context(), o, Plan{Key: key}); err != nil {
		t.Fatal(err)
	}
	for _, m := range machines {
		if s, err := os.Stat(m.at(keyFile)); err != nil || s.Mode() != 0o600 || m.read(keyFile) != key || m.read(lockedWith) != key {
			t.Errorf("%s does not have and use a private copy of the key: %v", m.name(), err)
		}
		if commands, err := os.ReadFile(m.root + ".log"); err != nil || strings.Contains(string(commands), key) {
			t.Errorf("the key is in a command line for %s: %v", m.name(), err)
		}
	}
	if err := Down(t.Context(), options(t, machines[1:]), false); err != nil || machines[1].has(keyFile) {
		t.Errorf("down leaves the key: %v", err)
	}
}

func TestUpRefusesAKeyThatWouldEncryptNothing(t *testing.T) {
	_, machines := newMachines(t, "one")
	o := options(t, machines)
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	if _, err := Up(t.Context(), o, Plan{Key: "the-disk-key"}); !errors.Is(err, honeyant.NotPermitted) || !strings.Contains(err.Error(), "only new ones") {
		t.Error(err)
	}
}
