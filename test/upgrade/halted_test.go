package upgrade_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// deepFile is a file below directories with long names. Its path may be too long for a system call.
type deepFile struct {
	top   string
	depth int
}

func (d deepFile) name() string {
	return d.top + strings.Repeat("/"+strings.Repeat("x", 250), d.depth) + "/file"
}

func (d deepFile) content() []byte { return contentOf(d.top, 30_000) }

func (d deepFile) write(m *machine) {
	root, err := os.OpenRoot(m.Mount)
	m.Colony.Must(err)
	defer root.Close()
	m.Colony.Must(root.MkdirAll(filepath.Dir(d.name()), 0o755))
	f, err := root.Create(d.name())
	m.Colony.Must(err)
	_, err = f.Write(d.content())
	m.Colony.Must(errors.Join(err, f.Sync(), f.Close()))
}

func (d deepFile) check(m *machine) {
	m.Colony.T.Helper()
	root, err := os.OpenRoot(m.Mount)
	m.Colony.Must(err)
	defer root.Close()
	if got, err := root.ReadFile(d.name()); err != nil || !bytes.Equal(got, d.content()) {
		m.Colony.T.Fatalf("the file below %s has %d bytes: %v", d.top, len(got), errors.Unwrap(err))
	}
}

// throughTrash deletes the tree. It restores the file by its path, and then all by the top's.
func (d deepFile) throughTrash(m *machine) {
	m.Colony.T.Helper()
	for _, name := range []string{d.name(), d.top} {
		m.Colony.Must(os.RemoveAll(filepath.Join(m.Mount, d.top)))
		m.OK("restore", filepath.Join(m.Mount, name))
		d.check(m)
	}
}

// Release 0.4.0 commits an entry that it cannot read when it indexes a long path in the trash.
func TestOlderColonyThatHaltedGoesOn(t *testing.T) {
	needOlder(t)
	old, now := released.Program(t, released.Level4), present(t)
	c := localcluster.Start(t, localcluster.Options{Program: old})
	one := c.Machines[0]
	whole(one)
	one.OK("upgrade", "--hold")
	kept, long, longer := deepFile{"kept", 0}, deepFile{"long", 8}, deepFile{"longer", 40}
	long.write(one)
	kept.write(one)
	c.Must(os.Remove(filepath.Join(one.Mount, long.name())))
	c.Until(patience, "a voter to halt", func() bool {
		return slices.ContainsFunc(c.Machines, func(m *machine) bool {
			log, _ := os.ReadFile(m.Log)
			return bytes.Contains(log, []byte("over the limit 1024"))
		})
	})
	for _, m := range c.Machines {
		m.Crash()
	}
	startAll(now, c.Machines...)
	whole(one)
	one.AwaitMount()
	kept.check(one)
	one.OK("fsck")

	one.OK("restore", filepath.Join(one.Mount, long.name()))
	long.check(one)
	long.throughTrash(one)
	finish(one)
	longer.write(one)
	longer.throughTrash(one)
	one.OK("fsck")
}
