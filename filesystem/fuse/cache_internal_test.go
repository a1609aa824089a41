package fuse

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
)

// A name has changed, and cannot be expired because a rename has locked its directory.
func TestARenameDoesNotWaitForItsOwnLock(t *testing.T) {
	const renamer, walker = 1<<30 + 1, 1<<30 + 2
	synctest.Test(t, func(t *testing.T) {
		fs, k := newDirect(t)
		fs.cache.afterLookups = func(thread uint32) bool { return thread == renamer }
		k.hang = make(chan struct{})
		defer close(k.hang)
		root := gofuse.InHeader{NodeId: uint64(honeyant.RootIno), Caller: gofuse.Caller{Pid: renamer}}
		create(t, fs, "job", syscall.O_WRONLY)
		var entry gofuse.EntryOut
		if s := fs.Lookup(nil, &root, "job", &entry); s != gofuse.OK || entry.EntryTimeout() == 0 {
			t.Fatalf("%v, with a timeout of %v", s, entry.EntryTimeout())
		}
		if _, err := fs.volume.Remove(t.Context(), honeyant.RootIno, "job"); err != nil {
			t.Fatal(err)
		}
		fs.cache.carry(fs.cache.Recalled([]honeyant.Ino{honeyant.RootIno}, false))

		check := func(thread uint32) (waited, timeout time.Duration) {
			time.Sleep(time.Nanosecond)
			in, began := gofuse.GetAttrIn{InHeader: root}, time.Now()
			in.Pid = thread
			var out gofuse.AttrOut
			if s := fs.GetAttr(nil, &in, &out); s != gofuse.OK {
				t.Fatal(s)
			}
			return time.Since(began), out.Timeout()
		}
		if waited, timeout := check(renamer); waited != inspectAfter || timeout != 0 {
			t.Errorf("the rename has waited %v, and got a timeout of %v", waited, timeout)
		}
		if waited, _ := check(walker); waited < entry.EntryTimeout() {
			t.Errorf("a path has waited only %v for a name with a timeout of %v", waited, entry.EntryTimeout())
		}
	})
}
