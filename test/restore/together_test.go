package restore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func expectFile(t *testing.T, path string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s differs: %d bytes, want %d: %v", path, len(got), len(want), err)
	}
}

func awaitInTrash(m *localcluster.Machine, dir string, names ...string) {
	m.Colony.Until(time.Minute, "files in the trash", func() bool {
		r, err := m.Call(time.Minute, "trash", "ls", dir, "--limit", "1000", "--json")
		return err == nil && !slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(r.Out, "/"+name+`"`) })
	})
}

// rewrite replaces a file's bytes under a lock, while other threads look at it.
func rewrite(f *os.File, old, data []byte) error {
	var onlookers sync.WaitGroup
	defer onlookers.Wait()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	if got, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20)); err != nil || !bytes.Equal(got, old) {
		return fmt.Errorf("the last holder wrote %d bytes; read %d with %d zeros: %v", len(old), len(got), bytes.Count(got, []byte{0}), err)
	}
	onlookers.Go(func() { _, _ = f.Stat() })
	onlookers.Go(func() { _, _ = f.ReadAt(make([]byte, 10_000), 0) })
	_, err := f.WriteAt(data, 0)
	return errors.Join(err, f.Truncate(int64(len(data))), f.Sync(), syscall.Flock(int(f.Fd()), syscall.LOCK_UN))
}

// Two machines grow and shorten a file under a quota: after a snapshot, and after its removal too.
func TestRewrittenFileInSnapshotAndTrash(t *testing.T) {
	c, m := start(t)
	dir := filepath.Join(m.Mount, "dir")
	path := filepath.Join(dir, "rewritten")
	c.Must(os.Mkdir(dir, 0o755))
	m.OK("quota", "set", dir, "10MB")
	var files []*os.File
	for _, on := range c.Machines {
		f, err := os.OpenFile(filepath.Join(on.Mount, "dir", "rewritten"), os.O_RDWR|os.O_CREATE, 0o644)
		c.Must(err)
		defer f.Close()
		files = append(files, f)
	}
	var last []byte
	chance := rand.New(rand.NewPCG(1, 2))
	takeTurns := func() {
		for n := range 40 {
			data := bytes.Repeat([]byte{byte(1 + chance.IntN(255))}, 1+chance.IntN(30_000))
			c.Must(rewrite(files[n%2], last, data))
			last = data
		}
	}
	takeTurns()
	m.OK("snapshot", "create", dir, "--name", "before")
	before := last
	takeTurns()
	c.Must(os.Remove(path))
	takeTurns()
	c.Must(errors.Join(files[0].Close(), files[1].Close()))

	awaitInTrash(m, dir, "rewritten")
	m.OK("restore", path)
	for _, on := range c.Machines {
		expectFile(t, filepath.Join(on.Mount, "dir", "rewritten"), last)
		expectFile(t, filepath.Join(on.Mount, ".snapshots", "before", "dir", "rewritten"), before)
	}
}

// Files that fill a pack are uploaded at their close. If they are removed meanwhile, the trash has
// all of their bytes or none.
func TestRemovedDuringTheirUpload(t *testing.T) {
	const count, synced = 600, 100
	c, m := start(t)
	dir := filepath.Join(m.Mount, "dir")
	c.Must(os.Mkdir(dir, 0o755))
	content := func(n int) []byte {
		data := make([]byte, 20_000+n)
		_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(data) // cannot fail
		return data
	}
	name := func(n int) string { return fmt.Sprint("file", n) }
	var stored []string
	for n := range count {
		f, err := os.Create(filepath.Join(dir, name(n)))
		c.Must(err)
		_, err = f.Write(content(n))
		if n < synced {
			err, stored = errors.Join(err, f.Sync()), append(stored, name(n))
		}
		c.Must(errors.Join(err, f.Close()))
	}
	for n := range count { // the newest first
		c.Must(os.Remove(filepath.Join(dir, name(count-1-n))))
	}
	awaitInTrash(m, dir, stored...)
	r, err := m.Call(localcluster.CallLimit, "trash", "restore", dir, "--since", "1h")
	if uploading := r.Code == 1 && strings.Contains(r.Out, "still has it open"); err != nil || r.Code != 0 && !uploading {
		t.Fatalf("%+v, %v", r, err)
	}

	restored := 0
	for n := range count {
		path := filepath.Join(c.Machines[0].Mount, "dir", name(n))
		if _, err := os.Stat(path); n < synced || !errors.Is(err, os.ErrNotExist) {
			expectFile(t, path, content(n))
			restored++
		}
	}
	t.Logf("%d of %d came back", restored, count)
}
