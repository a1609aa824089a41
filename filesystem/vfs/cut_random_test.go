package vfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/failpoint/failpointtest"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
)

// However long a machine is cut off, and whatever another one does in the same directory meanwhile:
// what fsync of a file, or of the directory after a rename, said to be safe is there, whole.
func TestWhatIsSyncedOutlivesCuts(t *testing.T) {
	rounds := 12
	if testing.Short() {
		rounds = 2
	}
	for _, seed := range seedtest.Several(t, rounds) {
		synctest.Test(t, func(t *testing.T) { cutRun(t, seed) })
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func cutRun(t *testing.T, seed uint64) {
	c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
	failpointtest.On(t, seed, failpointtest.Random(seed)...)
	a, cut := wire(t, c)
	b, _ := c.OpenLeased(t, nil)
	var dirs []honeyant.Ino
	for n := range 3 {
		dirs = append(dirs, mkdir(t, a, honeyant.RootIno, fmt.Sprint("d", n)))
	}
	if err := a.Sync(bg); err != nil {
		t.Fatal(err)
	}
	type file struct {
		dir  honeyant.Ino
		name string
	}
	var mu sync.Mutex // guards safe
	safe := map[file][]byte{}
	over := make(chan struct{})
	var work sync.WaitGroup
	for id := range 6 {
		r := rand.New(rand.NewPCG(seed, uint64(id)))
		work.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-over:
					return
				case <-time.After(time.Duration(r.IntN(400)) * time.Millisecond):
				}
				f, data := file{dirs[id%3], fmt.Sprintf("a%d-%d", id, n)}, pattern(1+r.IntN([]int{100, 4000, 30_000}[r.IntN(3)]), n)
				if saveSynced(a, f.dir, f.name, data, r.IntN(2) == 0) == nil {
					mu.Lock()
					safe[f] = data
					mu.Unlock()
				}
			}
		})
	}
	r := rand.New(rand.NewPCG(seed, 99))
	for n := range 8 {
		time.Sleep(time.Duration(r.IntN(12_000)) * time.Millisecond) // a conflict is over after some seconds: then a is alone again
		cut.Store(true)
		time.Sleep(time.Duration(r.IntN(4000)) * time.Millisecond)
		if err := saveSynced(b, dirs[r.IntN(3)], fmt.Sprint("b", n), pattern(r.IntN(3000), n), r.IntN(2) == 0); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Duration(r.IntN(1000)) * time.Millisecond)
		cut.Store(false)
	}
	close(over)
	work.Wait()
	time.Sleep(10 * time.Second)
	for f, want := range safe {
		at, err := b.Lookup(bg, f.dir, f.name)
		if err != nil {
			t.Errorf("%s is synced, and %v", f.name, err)
			continue
		}
		if got := load(t, b, at.Ino); !bytes.Equal(got, want) {
			t.Errorf("%s is synced, and has %d bytes, not the right %d", f.name, len(got), len(want))
		}
	}
	t.Logf("seed %d: %d files are safe, %d changes were lost", seed, len(safe), a.Stats().Journal.Lost)
	countLeases(t, c, a, b)
}

// saveSynced makes a file that is safe when it returns: by fsync, or as many programs do, under
// another name first.
func saveSynced(v *vfs.Volume, d honeyant.Ino, name string, data []byte, moved bool) error {
	at := name
	if moved {
		at += ".new"
	}
	_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: at, Mode: 0o644}, vfs.OpenFlags{Write: true, Truncate: true}, false)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(bg, data, 0, vfs.WriteFlags{})
	err = errors.Join(err, f.Fsync(bg, false), f.Flush(bg, 0), f.Release(bg, 0))
	if err != nil || !moved {
		return err
	}
	h, err := v.OpenDir(bg, d)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := v.Rename(bg, &meta.Rename{OldParent: d, OldName: at, NewParent: d, NewName: name}); err != nil {
		return err
	}
	return h.Sync(bg)
}
