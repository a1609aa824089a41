package nfs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// killed starts a server whose daemon keeps a ledger. It calls work while nothing reaches the
// voters, kills the daemon, and starts the next one after the session has ended. It returns the
// paths that this one reports as losses. The directory d holds the empty files f and g.
func (r *rig) killed(lazy bool, work func(*testClient)) (lost string) {
	const memory = 1 << 20
	book, err := handover.NewLedger()
	r.ok(err)
	arena, err := buffers.NewArena(memory)
	r.ok(err)
	r.Cleanup(func() { book.Close(); arena.Close() })
	v, _ := r.colony.OpenLeased(r, func(o *vfs.Options) { o.Ledger, o.Arena, o.WriteMemory = book, arena, memory })
	r.start(Options{Node: 1, Volume: v})
	r.export(&Export{Path: "/", NoRootSquash: true, LazyNames: lazy})
	c := r.mount("a")
	c.at("", 0, mkdirOp("d"))
	c.at("d", 0, createOp("f", 1))
	c.at("d", 0, createOp("g", 1), commitOp)
	r.ok(v.Sync(r.Context()))

	r.colony.SlowCommits(leaseTime)
	work(c)
	synctest.Wait()
	shared, err := os.Open(fmt.Sprint("/proc/self/fd/", arena.File().Fd()))
	r.ok(err)
	written, err := handover.LoadBytes(shared)
	r.ok(err)
	defer written.Close()
	left := handover.Load(book, written)
	r.colony.SlowCommits(0)
	r.s.Leave()
	r.crash()

	var inos []honeyant.Ino
	v, _ = r.colony.OpenLeased(r, func(o *vfs.Options) {
		o.Left, o.OnLoss = left, func(l vfs.Loss) { inos = append(inos, l.Ino) }
	})
	reopened, err := v.Resume(r.Context(), left)
	r.ok(err)
	reopened()
	r.start(Options{Node: 1, Volume: v})
	return strings.Join(slices.DeleteFunc([]string{"d", "d/f", "d/g"}, func(path string) bool {
		return !slices.Contains(inos, r.stat(path).Ino)
	}), " ")
}

func TestCrashLosesNothingThatClientsRepeat(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		write := writeOp(anonymousID, v4.UNSTABLE4, vfstest.Bytes(100, 1))
		lost := r.killed(false, func(c *testClient) {
			d, g := c.handle("d"), c.handle("d/g")
			c.at("d/f", 0, openOp(shareBoth, 0), write) // stays in the write buffers
			c.at("d/g", 0, openOp(shareBoth, 0), write)
			for _, unanswered := range [][]op{{g, commitOp}, {d, mkdirOp("unanswered")}} {
				other := r.dial40("127.0.0.3:700")
				writeRecord(other.conn, other.encode(0, unanswered...))
				synctest.Wait()
			}
		})
		is(r, "losses", lost, "")
		c := r.mount("a")
		c.at("d", 0, mkdirOp("new"))
		c.at("d/f", 0, write, commitOp)
		c.at("d/g", 0, write, commitOp)
	})
}

func TestRealLossesOfACrashFailNoOtherCall(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		lost := r.killed(true, func(c *testClient) {
			c.at("d", 0, setAttrOp(v4.FATTR4_MODE, 0o755))
			c.at("d/f", 0, openOp(shareBoth, 0), writeOp(anonymousID, v4.UNSTABLE4, []byte("client")))
			f, err := vfstest.OverVolume(r.s.v).Open("d/f", os.O_WRONLY)
			r.ok(err)
			_, err = f.WriteAt([]byte("mount"), 0) // into the same buffer
			r.ok(err)
			c.at("d/g", 0, setAttrOp(v4.FATTR4_MODE, 0o644))
		})
		is(r, "losses", lost, "d d/f d/g")
		c := r.mount("a")
		c.at("d", 0, mkdirOp("new"))
		c.at("d/f", 0, setAttrOp(v4.FATTR4_MODE, 0o640))
		c.at("d/g", errDelay, commitOp) // which the client sends again
		c.at("d/g", 0, commitOp)
		d, err := r.s.v.OpenDir(r.Context(), r.stat("d").Ino)
		r.ok(err)
		defer d.Close()
		is(r, "a mount's fsync fails", d.Sync(r.Context()) != nil, true)
	})
}
