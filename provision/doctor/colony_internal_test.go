package doctor

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
)

func TestAnOutageIsBad(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "identity", "node.crt"), 0o700); err != nil {
		t.Fatal(err)
	}
	for effect, want := range map[string]Level{"stopped": Bad, "unreadable": Bad, "weaker": Note} {
		now := daemonNow{status: api.Status{Findings: []api.Finding{{Effect: effect}}}}
		if f := checkDaemon(dir, now); f.Level != want {
			t.Errorf("%s: %+v", effect, f)
		}
	}
}

func TestAPortThatNobodyReachesIsBad(t *testing.T) {
	for self, want := range map[string]Level{"n1": Bad, "n2": Good} {
		now := daemonNow{status: api.Status{Self: self, Nodes: []api.NodeStatus{{ID: "n1", Fault: "unreachable"}}}}
		if f := checkPort(":7268", now); f.Level != want {
			t.Errorf("on %s: %+v", self, f)
		}
	}
}

func TestALockedMachineIsNamedWithoutALeader(t *testing.T) {
	found := checkMachines(&api.Status{Nodes: []api.NodeStatus{{ID: "n2", Locked: true, Reason: "It waits for the key."}}})
	if len(found) != 1 || !strings.Contains(found[0].Text, "waits for the key") {
		t.Errorf("%+v", found)
	}
}

func TestThePortOfADaemonThatWaitsIsNoFault(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for why, want := range map[error]Level{config.OlderColony("too few voters"): Note, config.ErrClone: Note, os.ErrNotExist: Bad} {
		if f := checkPort(ln.Addr().String(), daemonNow{err: why}); f.Level != want {
			t.Errorf("%v: %+v", why, f)
		}
	}
}
