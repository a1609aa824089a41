package fuse

import (
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// A lock whose refresh fails leaves its owner with the locks that it had before.
func TestFailedLockIsUndone(t *testing.T) {
	for name, c := range map[string]struct {
		before, meanwhile []gofuse.FileLock
		want              string
	}{
		"first lock": {},
		"earlier locks": {
			before: []gofuse.FileLock{{Start: 5, End: 14, Typ: syscall.F_RDLCK}, {Start: 20, End: 24, Typ: syscall.F_WRLCK}},
			want:   "5-14:false 20-24:true ",
		},
		"another thread": { // its lock must not be undone
			meanwhile: []gofuse.FileLock{{Start: 12, End: 13, Typ: syscall.F_WRLCK}},
			want:      "10-29:true ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFile(t)
				set := func(l gofuse.FileLock, want gofuse.Status) {
					if s := f.fs.SetLk(nil, &gofuse.LkIn{InHeader: f.header(0), Fh: f.fh, Owner: 1, Lk: l}); s != want {
						t.Errorf("%+v: %v", l, s)
					}
				}
				for _, l := range c.before {
					set(l, gofuse.OK)
				}
				f.writeElsewhere(0)
				f.k.hang, f.fs.options.Deadline = make(chan struct{}), time.Second
				for _, l := range c.meanwhile {
					time.AfterFunc(time.Second/2, func() { set(l, gofuse.OK) })
				}
				set(gofuse.FileLock{Start: 10, End: 29, Typ: syscall.F_WRLCK}, gofuse.EIO)
				close(f.k.hang)
				synctest.Wait()
				got := ""
				for _, l := range f.fs.volume.OwnLocks(honeyant.Ino(f.node), filelock.Lock{Kind: filelock.Posix, Owner: 1, End: toEnd}) {
					got += fmt.Sprintf("%d-%d:%v ", l.Start, l.End, l.Write)
				}
				if got != c.want {
					t.Errorf("the owner has %q, want %q", got, c.want)
				}
			})
		})
	}
}
