package fleet

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestUpAddsClients(t *testing.T) {
	_, machines := newMachines(t, "one", "web")
	o := options(t, machines)
	o.Remember = filepath.Join(t.TempDir(), "colony")
	if _, err := Up(t.Context(), o, Plan{Client: true}); err == nil || !strings.Contains(err.Error(), "need a colony") {
		t.Errorf("without a colony: %v", err)
	}
	if _, err := Up(t.Context(), options(t, machines[:1]), Plan{}); err != nil {
		t.Fatal(err)
	}
	if _, err := Up(t.Context(), o, Plan{Client: true}); err != nil || machines[1].read(member) != "one" {
		t.Fatalf("web has not joined: %v", err)
	}
	if log, err := os.ReadFile(machines[0].root + ".log"); !strings.Contains(string(log), "--client") {
		t.Errorf("the token gives all rights: %v", err)
	}
	if r, err := recall(o.Remember); !slices.Equal(r.Hosts, []string{"one"}) {
		t.Errorf("commands go to %v: %v", r.Hosts, err)
	}
}
