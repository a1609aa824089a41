package fuse_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Linux keeps the inode of a removed directory while a program has it open.
func TestDirectoryLivesWhenItsRemovalIsLeftOut(t *testing.T) {
	needFuse(t)
	ok := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	var cut atomic.Bool
	c := vfstest.NewCluster(t, 1, 1<<30)
	v := c.Open(t, func(o *vfs.Options) {
		o.Deadline, o.FlushInterval = time.Minute, time.Minute
		o.Meta = c.NewLeased(t, func(o *metaclient.Options) {
			o.Local = func() (*meta.Leader, bool) { return c.Leader, !cut.Load() }
		})
	})
	top := t.TempDir()
	m, err := fuse.NewMount(t.Context(), fuse.New(v, fuse.Options{}), top, fuse.MountOptions{})
	ok(err)
	defer func() { ok(m.Close()) }()
	runtime.LockOSThread() // bulk work is that of one thread
	defer runtime.UnlockOSThread()

	// On a busy machine the removal may miss the run, and wait for the leader.
	var dir string
	var kept *os.File
	for n := 0; kept == nil; n++ {
		if n == 100 {
			t.Fatal("no removal is late")
		}
		dir = filepath.Join(top, fmt.Sprint(n), "cache")
		ok(os.MkdirAll(dir, 0o755), v.Sync(t.Context()))
		open, err := os.Open(dir)
		ok(err)
		defer open.Close()
		for i := range 16 {
			ok(os.Mkdir(fmt.Sprint(dir, i), 0o755))
		}
		ok(os.Remove(dir))
		cut.Store(true)
		if v.Stats().Journal.Records > 0 {
			kept = open
		}
		cut.Store(kept != nil)
	}
	other := vfstest.OverVolume(c.Open(t, nil))
	path, err := filepath.Rel(top, dir)
	ok(err)
	vfstest.WriteFile(t, other, path+"/theirs", nil)
	cut.Store(false)
	if err := v.Sync(t.Context()); !errors.Is(err, honeyant.Unavailable) {
		t.Fatalf("the removal was not left out: %v", err)
	}

	ok(os.WriteFile(filepath.Join(dir, "ours"), nil, 0o644))
	if all, err := os.ReadDir(dir); err != nil || len(all) != 2 {
		t.Errorf("it lists %v, %v", all, err)
	}
}
