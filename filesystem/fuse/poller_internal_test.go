package fuse

import (
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/syncx"
)

// polls counts the polls after so many replies, a moment after an fsync.
func polls(p *poller, replies int, after time.Duration, ready func(poll int) bool) (n int) {
	for range replies {
		if p.due(syncx.Instant(p.synced.Load()).Add(after), false) {
			p.note(ready(n))
			n++
		}
	}
	return n
}

func TestPollsFollowAnFsyncAndBackOff(t *testing.T) {
	var p poller
	if p.due(syncx.NowInstant(), false) {
		t.Error("a poll before any fsync")
	}
	p.synced.Store(int64(syncx.NowInstant()))
	always, never := func(int) bool { return true }, func(int) bool { return false }
	if n := polls(&p, 1000, 2*pollAfterSync, always); n != 0 {
		t.Errorf("%d polls long after an fsync", n)
	}
	if n := polls(&p, 1000, 0, func(poll int) bool { return poll%10 != 0 }); n != 1000 {
		t.Errorf("single misses leave %d of 1000 polls", n)
	}
	if n := polls(&p, 10_000, 0, never); n > 50 {
		t.Errorf("%d of 10000 replies are followed by a poll in vain", n)
	}
	if n := polls(&p, 1000, 0, always); n < 1000-255 {
		t.Errorf("%d of 1000 polls once the program is quick again", n)
	}
}

func TestPollEndsWithoutARequest(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fd := int(r.Fd())
	if pollFor(fd, pollTime) {
		t.Error("an empty pipe is ready")
	}
	go func() { _ = w.Close() }() // as the end of a connection
	if !pollFor(fd, time.Minute) {
		t.Error("a closed pipe is not ready")
	}
}

func TestServerPollsFromAnFsyncOn(t *testing.T) {
	if n := serverPolls(t, true, opGetAttr, opGetAttr, opFsync, opGetAttr); n != 2 {
		t.Errorf("%d polls, want one after the fsync and one after the next reply", n)
	}
}

func TestServerPollsAfterLookupsOfUncachedNames(t *testing.T) {
	for cached, want := range map[bool]int{false: 2, true: 0} {
		if n := serverPolls(t, cached, opLookup, opLookup, opGetAttr, opGetAttr); n != want {
			t.Errorf("names cached: %v; %d polls, want %d", cached, n, want)
		}
	}
}

// serverPolls has all requests wait in a socket, so each poll is a hit. The clock stands still.
func serverPolls(t *testing.T, cachesNames bool, ops ...uint32) (hits int) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
		check(err)
		defer unix.Close(fds[0])
		defer unix.Close(fds[1])
		const size = uint32(unsafe.Sizeof(gofuse.FsyncIn{})) // as long as a GETATTR
		for i, op := range ops {
			in := gofuse.FsyncIn{InHeader: gofuse.InHeader{Length: size, Opcode: op, Unique: uint64(1 + i), NodeId: 1}}
			_, err := unix.Write(fds[1], unsafe.Slice((*byte)(unsafe.Pointer(&in)), size))
			check(err)
		}
		check(unix.Shutdown(fds[1], unix.SHUT_WR))

		with := &gofuse.MountOptions{MaxWrite: bulkBytes}
		box, err := handover.NewInbox(largeRequest(with.MaxWrite))
		check(err)
		defer box.Close()
		s := newServer(fds[0], new(FS), with, box, slog.New(slog.DiscardHandler))
		s.protocol = gofuse.NewProtocolServer(gofuse.NewDefaultRawFileSystem(), with)
		s.poller.on, s.poller.misses = true, mostMisses
		s.cachesNames = func() bool { return cachesNames }
		s.loop()
		hits = mostMisses - s.poller.misses
	})
	return hits
}
