package fuse

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// Another generation after a restart would fail all programs that work in the directory.
func TestRevivedDirectoryKeepsItsGenerationInACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := withSyncedFile(t)
		m, ctx := p.m, t.Context()
		v := m.daemon().fs.volume
		generation := func() uint64 {
			return sure(request(m, p.home, func(fs *FS, h gofuse.InHeader) (out gofuse.EntryOut, s gofuse.Status) {
				s = fs.Lookup(nil, &h, "dir", &out)
				return out, s
			})).Generation
		}
		sure(0, errors.Join(p.mkdir("dir"), v.Sync(ctx)))
		first := generation()
		for n := range 10 { // bulk work
			sure(v.Make(ctx, vfs.NewNode{Parent: p.home, Name: fmt.Sprint(n), Mode: honeyant.ModeDir}))
		}
		sure(0, v.Rmdir(ctx, p.home, "dir"))
		m.roundTrip.Store(int64(3 * time.Second))
		time.Sleep(2 * time.Second)
		vfstest.WriteFile(t, vfstest.OverVolume(m.other), "home/dir/theirs", nil)
		m.roundTrip.Store(0)
		time.Sleep(10 * time.Second)
		second := generation()
		m.daemon().crash(copyOf(m.daemon().ledger.File()))
		sure(0, m.restart())
		if third := generation(); second == first || third != second {
			t.Errorf("generations: %d at first, %d after the conflict, %d after the crash", first, second, third)
		}
	})
}
