package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/version"
)

const (
	gatewayFile = "usr/local/bin/honeyant-gateway"
	serving     = "gateway serves" // says which version, if one runs
	addedFile   = "etc/honeyant/Caddyfile.added"
)

func (m fakeMachine) actGateway(own, word string) int {
	switch {
	case word == "version":
		fmt.Printf(`{"version":%q}`, cmp.Or(m.read("gateway version"), version.Text()))
	case word == "list" && !isNew(own):
		return refused
	case word == "list":
		fmt.Println("example.org  --root /www")
	case !m.has(serving):
		return unanswered
	case word == "stop":
		return fail(os.Remove(m.at(serving)))
	case m.has("fails/handover"):
		return fail(errors.New("the successor failed to take over"))
	case word == "upgrade":
		m.write(serving, map[bool]string{true: "new", false: "old"}[isNew(own)])
	}
	return 0
}

// withGateway returns o with a program that has a gateway beside it, and collects what is said.
func withGateway(t *testing.T, o Options, said *strings.Builder) Options {
	t.Helper()
	raw, err := os.ReadFile(o.Program)
	dir := t.TempDir()
	o.Program = filepath.Join(dir, "honeyant")
	if err := errors.Join(err, os.WriteFile(o.Program, raw, 0o755), os.Link(o.Program, filepath.Join(dir, gatewayName))); err != nil {
		t.Fatal(err)
	}
	o.Say = func(host, text string) { fmt.Fprintln(said, host, text) }
	return o
}

func TestGateway(t *testing.T) {
	root, machines := newMachines(t, "one")
	m, plain, plan := machines[0], options(t, machines), Plan{Mount: "/srv/colony", Gateway: true}
	var said strings.Builder
	expect := func(err error, runs, says string) {
		t.Helper()
		onDisk := map[bool]string{true: "new", false: "old"}[isNew(m.at(gatewayFile))]
		if text := fmt.Sprint(said.String(), err); m.read(serving) != runs || onDisk != runs || !strings.Contains(text, says) || (err != nil) != strings.Contains(says, "failed") {
			t.Fatalf("the %s gateway runs and the %s one is on disk, want %s and %q:\n%s", m.read(serving), onDisk, runs, says, text)
		}
		said.Reset()
	}

	bare := files(t, root)
	if _, err := Up(t.Context(), plain, plan); !errors.Is(err, honeyant.NotPermitted) || !maps.Equal(bare, files(t, root)) {
		t.Errorf("without a gateway to copy: %v, %v", err, files(t, root))
	}
	old := withGateway(t, plain, &said)
	if _, err := Up(t.Context(), old, Plan{}); err != nil || m.has(gatewayFile) {
		t.Errorf("it is installed without being asked for: %v", err)
	}
	_, err := Up(t.Context(), old, plan)
	m.write(serving, "old")
	expect(err, "old", "the gateway is installed")

	now := plain
	now.Program = newerProgram(t, plain)
	alone := now
	now = withGateway(t, now, &said)
	alone.Say = now.Say
	_, err = Upgrade(t.Context(), alone, Change{})
	expect(err, "old", "keeps its old gateway, because there is no gateway")
	if _, err = Upgrade(t.Context(), alone, Change{Finish: true}); err != nil {
		t.Errorf("the installed gateway has this version, but holds the finish back: %v", err)
	}
	os.Remove(m.at(finished)) // the steps below go back
	m.write("gateway version", "0.0.1")
	if _, err = Upgrade(t.Context(), alone, Change{Finish: true}); err == nil || !strings.Contains(err.Error(), "The finish waits until") {
		t.Errorf("the finish with an old gateway: %v", err)
	}
	_, err = Upgrade(t.Context(), now, Change{})
	expect(err, "old", "has version 0.0.1")
	m.write("gateway version", "")
	m.write("fails/handover", "")
	_, err = Upgrade(t.Context(), now, Change{})
	expect(err, "old", "failed to take over")
	os.Remove(m.at("fails/handover"))
	_, err = Upgrade(t.Context(), now, Change{})
	expect(err, "new", "has the new gateway")
	_, err = Upgrade(t.Context(), now, Change{Back: true})
	expect(err, "old", "has the old gateway")

	_, err = Upgrade(t.Context(), now, Change{})
	expect(err, "new", "has the new gateway")
	m.write(addedFile, `[{"site": ["example.org"]}]`)
	_, err = Upgrade(t.Context(), now, Change{Back: true})
	expect(err, "new", "keeps the new gateway")

	m.write("etc/honeyant/Caddyfile", "by hand")
	m.write("var/lib/honeyant-gateway/key", "")
	if err := Down(t.Context(), now, true); err != nil || m.has(serving) || m.read("etc/honeyant/Caddyfile") != "by hand" || !strings.Contains(said.String(), "served: example.org") {
		t.Errorf("down: %v\n%s", err, &said)
	}
	for path := range files(t, root) {
		if strings.Contains(path, gatewayName) || strings.HasSuffix(path, addedFile) {
			t.Errorf("%s is left", path)
		}
	}

	// One that came another way may serve more than the colony.
	if err := os.Link(now.Program, m.at(gatewayFile)); err != nil {
		t.Fatal(err)
	}
	m.write(serving, "new")
	if _, err := Up(t.Context(), old, plan); err != nil {
		t.Error(err)
	}
	expect(Down(t.Context(), now, true), "new", "stays, because honeyant up did not install it")
}
