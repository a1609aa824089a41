package upgrade_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api"
)

// deepest is beyond the 4,096 bytes that the trash keeps below level 5.
var deepest = deepFile{"deepest", 20}

const latin1 = "caf\xe9"

// useFifthLevel stores what format level 5 brought. The far copy has packs and kept points anyway.
func useFifthLevel(m featured) {
	c := m.Colony
	deepest.write(m.machine)
	c.Must(os.RemoveAll(m.at(deepest.top)))

	m.write(latin1+"/file", contentOf(latin1, 30_000))
	m.OK("snapshot", "create", m.at(latin1), "--name", "latin1")

	client := c.Machines[1]
	var made struct{ Join api.Join }
	m.JSON(&made, "token", "create", "--client")
	client.Join(made.Join)
	client.OK("mount", client.Mount)
	makeConflict(m, featured{machine: client})
	_, err := client.Call(patience, "umount", client.Mount) // its exit code tells of the conflict
	c.Must(err)
	client.Stop()
	m.OK("node", "remove", client.Name, "--yes") // an absent member would hold the level back

	m.OK("patience", "7s")
	backUp(m)
	awaitFarCopy(m)
}

// makeConflict rewrites a file on both machines while the client is paused. It tries again if the
// client has stored its version before the pause.
func makeConflict(m, client featured) {
	c, attempt := m.Colony, 0
	c.Until(patience, "a conflict", func() bool {
		attempt++
		name := fmt.Sprint("contested/", attempt)
		client.write(name, []byte("first"))
		c.Must(os.WriteFile(client.at(name), []byte("late"), 0o644))
		client.Signal(syscall.SIGSTOP)
		m.write(name, []byte("winner"))
		client.Signal(syscall.SIGCONT)
		client.write("contested/after", nil)
		return strings.Contains(m.OK("losses").Out, "/.conflicts/")
	})
}

func checkFifthLevel(t *testing.T, m featured) {
	m.OK("restore", m.at(deepest.top))
	deepest.check(m.machine)
	got, err := os.ReadFile(m.at(".snapshots/latin1/" + latin1 + "/file"))
	if err != nil || !bytes.Equal(got, contentOf(latin1, 30_000)) {
		t.Errorf("a snapshot of a path that is not UTF-8: %d bytes, %v", len(got), err)
	}
	if out := m.OK("patience").Out; !strings.Contains(out, "7 s") && !strings.Contains(out, "7s") {
		t.Errorf("the patience: %s", out)
	}
	copies, _ := filepath.Glob(m.at(".conflicts/0/*")) // the pattern is valid
	losses := m.OK("losses").Out
	isLate := func(path string) bool {
		content, _ := os.ReadFile(path)
		return string(content) == "late" && strings.Contains(losses, strings.TrimPrefix(path, m.Mount))
	}
	if !slices.ContainsFunc(copies, isLate) {
		t.Errorf("none of %q is a late version that the losses name: %s", copies, losses)
	}
}
