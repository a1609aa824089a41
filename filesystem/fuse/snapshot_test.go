package fuse_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/worker"
)

// snapshotOf makes a snapshot "one" of all that there is, in the process of the daemon, and tells
// its state.
func snapshotOf(t *testing.T, c *vfstest.Cluster) string {
	var g worker.Group
	defer g.Close()
	k := snapshot.New(snapshot.Options{Meta: c.Leader.Direct(), State: c.State(), Volume: honeyant.MainVolume})
	if err := k.Start(t.Context(), &g); err != nil {
		return err.Error()
	}
	if _, err := k.Create(t.Context(), "/", "one"); err != nil {
		return err.Error()
	}
	for {
		list, err := k.List(t.Context())
		if err != nil || len(list) != 1 {
			return fmt.Sprint(list, err)
		}
		if list[0].State != snapshot.Making {
			return list[0].State
		}
		<-time.After(10 * time.Millisecond)
	}
}

// A person who has deleted everything finds it again below .snapshots, where programs cannot harm
// it, nor come upon it by going through the mount.
func TestSnapshotsOnMount(t *testing.T) {
	d := serve(t, 2)
	one, two := d.paths[0], d.paths[1]
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(os.MkdirAll(filepath.Join(one, "a/b"), 0o755))
	large := make([]byte, 5<<20)
	for n := range large {
		large[n] = byte(n * n >> 5)
	}
	ok(os.WriteFile(filepath.Join(one, "a/b/small"), []byte("small"), 0o600)) // the page cache has it, and the journal
	ok(os.WriteFile(filepath.Join(one, "a/large"), large, 0o644))
	if said := d.ask("snapshot"); said != snapshot.Ready {
		t.Fatal(said)
	}
	ok(os.RemoveAll(filepath.Join(two, "a")))
	for _, m := range d.paths {
		kept := filepath.Join(m, honeyant.SnapshotDir, "one")
		if got, err := os.ReadFile(filepath.Join(kept, "a/b/small")); err != nil || string(got) != "small" {
			t.Errorf("%q, %v", got, err)
		}
		if got, err := os.ReadFile(filepath.Join(kept, "a/large")); err != nil || !slices.Equal(got, large) {
			t.Errorf("%d bytes, %v", len(got), err)
		}
		if names, err := os.ReadDir(m); err != nil || len(names) > 0 {
			t.Errorf("%v, %v", names, err)
		}
		_, create := os.Create(filepath.Join(kept, "new"))
		_, write := os.OpenFile(filepath.Join(kept, "a/large"), os.O_RDWR, 0)
		for what, err := range map[string]error{
			"create": create, "write": write, "truncate": os.Truncate(filepath.Join(kept, "a/large"), 1),
			"rm -rf": os.RemoveAll(filepath.Join(m, honeyant.SnapshotDir)), "mkdir": os.Mkdir(filepath.Join(kept, "a/c"), 0o755),
			"rename": os.Rename(kept, filepath.Join(m, "mine")), "link": os.Link(filepath.Join(kept, "a/large"), filepath.Join(m, "mine")),
			"touch": os.Chtimes(filepath.Join(kept, "a"), time.Now(), time.Now()),
		} {
			if !errors.Is(err, syscall.EROFS) {
				t.Errorf("%s: %v", what, err)
			}
		}
	}
	from := os.DirFS(filepath.Join(two, honeyant.SnapshotDir, "one"))
	ok(os.CopyFS(filepath.Join(one, "back"), from))
	if got, err := os.ReadFile(filepath.Join(two, "back/a/large")); err != nil || !slices.Equal(got, large) {
		t.Errorf("copied back: %d bytes, %v", len(got), err)
	}
}
