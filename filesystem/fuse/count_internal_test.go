package fuse

import (
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
)

// The next request of a thread shows that the kernel has made an inode from the reply before it. A
// request that may come from the background shows nothing, so a recall goes on waiting.
func TestOnlyAwaitedRequestsShowProgress(t *testing.T) {
	const thread, ino = 1 << 30, 7
	background := map[string]bool{"": true, "READ": true, "WRITE": true, "RELEASE": true, "RELEASEDIR": true}
	synctest.Test(t, func(t *testing.T) {
		fs, k := newDirect(t)
		k.unknown, fs.cache.Idle = []uint64{ino}, func(uint32) bool { return false }
		for opcode, name := range append(opNames[:], "") {
			from := kernelcache.Request{Since: fs.cache.Generation(), Thread: thread, Finds: true}
			fs.cache.AttrTimeout(ino, from, func() time.Duration { return time.Minute })
			time.Sleep(time.Millisecond)
			fs.begin(nil, &gofuse.InHeader{Opcode: uint32(opcode), Caller: gofuse.Caller{Pid: thread}}).done()
			began := time.Now()
			fs.cache.carry(fs.cache.Recalled([]honeyant.Ino{ino}, false))
			if waited := time.Since(began) > 0; waited != background[name] {
				t.Errorf("after request %d (%s), a recall waits: %v", opcode, name, waited)
			}
		}
	})
}
