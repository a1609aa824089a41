package locks

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// A daemon crashes while the newest commits are only in a sync log. The replay is no change by
// another machine, so the next daemon still stores the unsynced bytes.
func TestCrashWithASyncLog(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{})
	other, m := c.Leader(c.Machines[0]), c.Machines[2]
	if m == other {
		m = c.Machines[1]
	}
	for _, name := range []string{"unseen", "seen"} {
		next := m.Standby()
		f, err := os.Create(filepath.Join(m.Mount, name))
		must(t, err)
		var want []byte
		write := func(fill byte) {
			more := bytes.Repeat([]byte{fill}, 5000)
			_, err := f.Write(more)
			must(t, err)
			want = append(want, more...)
		}
		commit := func() {
			for range 10 {
				write(byte(len(want)))
				must(t, f.Sync())
			}
		}
		check := func(what string, ok func(got []byte) bool) {
			t.Helper()
			if got, err := os.ReadFile(filepath.Join(other.Mount, name)); err != nil || !ok(got) {
				t.Fatalf("%s, %s: %d bytes of %d: %v", name, what, len(got), len(want), err)
			}
		}
		c.Until(time.Minute, "a sync log", func() bool {
			commit()
			logs, err := filepath.Glob(filepath.Join(filepath.Dir(m.Dir), "*", "store", "*.sync"))
			return err == nil && len(logs) > 0
		})
		commit()
		synced := len(want)
		write('u')
		m.Crash()
		if name == "seen" {
			check("during the crash", func(got []byte) bool { return len(got) >= synced && bytes.HasPrefix(want, got) })
		}
		next.Launch()
		write('a')
		must(t, f.Sync())
		must(t, f.Close())
		check("after the crash", func(got []byte) bool { return bytes.Equal(got, want) })
	}
}

// A daemon crashes while its newest journals are only in a sync log. The next one must not bring a
// deleted journal back, even if the replay has made it: SQLite would undo that transaction.
func TestCrashWithLoggedJournals(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{})
	other, m := c.Leader(c.Machines[0]), c.Machines[2]
	if m == other {
		m = c.Machines[1]
	}
	m.OK("policy", "set", m.Mount, "names=lazy") // or each deletion waits for the leader
	for _, name := range []string{"at once", "after the replay", "seen", "rolled back"} {
		next, journal := m.Standby(), filepath.Join(name, "db-journal")
		must(t, os.Mkdir(filepath.Join(m.Mount, name), 0o755))
		db, err := os.Create(filepath.Join(m.Mount, name, "db"))
		must(t, err)
		begin := func() *os.File {
			f, err := os.Create(filepath.Join(m.Mount, journal))
			must(t, err)
			for _, to := range []*os.File{f, f, db} {
				_, err = to.WriteAt(fmt.Appendf(make([]byte, 5000), "%d", time.Now().UnixNano()), 0)
				must(t, errors.Join(err, to.Sync()))
			}
			return f
		}
		var last os.FileInfo
		for range 300 {
			f := begin()
			last, err = f.Stat()
			must(t, errors.Join(err, f.Close(), os.Remove(f.Name())))
		}
		if name == "rolled back" {
			must(t, begin().Close())
		}
		m.Crash()
		switch name {
		case "after the replay":
			c.Until(time.Minute, "the replay", func() bool {
				return !slices.ContainsFunc(c.Machines, func(on *localcluster.Machine) bool {
					logs, err := filepath.Glob(filepath.Join(on.Dir, "store", "*.sync"))
					return on != m && (err != nil || len(logs) > 0)
				})
			})
		case "seen":
			got, err := os.Stat(filepath.Join(other.Mount, journal))
			if !errors.Is(err, fs.ErrNotExist) && (err != nil || inode(got) != inode(last) || got.Size() != last.Size()) {
				t.Errorf("the journal is %+v (%v), and the last synced one %+v", got, err, last)
			}
		case "rolled back":
			must(t, os.Remove(filepath.Join(other.Mount, journal)))
		}
		next.Launch()
		must(t, errors.Join(db.Sync(), db.Close()))
		for _, on := range []*localcluster.Machine{m, other} {
			if _, err := os.Stat(filepath.Join(on.Mount, journal)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: the deleted journal is back on %s: %v", name, on.Name, err)
			}
		}
		must(t, os.RemoveAll(filepath.Join(m.Mount, name)))
	}
}

func inode(of os.FileInfo) uint64 { return of.Sys().(*syscall.Stat_t).Ino }
