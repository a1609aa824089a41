package nfs

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// crash ends the session of the server's node, so that all it has in memory is lost.
func (r *rig) crash() {
	_, err := meta.Do(r.Context(), r.colony.Leader.Direct(), &meta.CloseSession{Session: r.s.v.Session()})
	r.ok(err)
}

func TestCrashKeepsWhatWasAcknowledged(t *testing.T) {
	for _, size := range []int{3, 70_001, maxIO} {
		data := vfstest.Bytes(size, 1)
		for name, write := range map[string]func(*testClient){
			"commit": func(c *testClient) {
				w := last[v4.Write4resok](c.at("f", 0, writeOp(anonymousID, v4.UNSTABLE4, data)))
				is(c, "stability", w.Committed, v4.UNSTABLE4)
				is(c, "verifier", last[v4.Commit4resok](c.at("f", 0, commitOp)).Writeverf, w.Writeverf)
			},
			"stable": func(c *testClient) { c.at("f", 0, writeOp(anonymousID, v4.DATA_SYNC4, data)) },
			"clone":  func(c *testClient) { c.at("source", 0, saveOp, c.handle("f"), &v4.NfsArgop4_OP_CLONE{}) },
			"copy":   func(c *testClient) { c.at("source", 0, saveOp, c.handle("f"), &v4.NfsArgop4_OP_COPY{}) },
			"rename": func(c *testClient) {
				c.at("", 0, saveOp, &v4.NfsArgop4_OP_RENAME{Oprename: v4.Rename4args{Oldname: "source", Newname: "f"}})
			},
		} {
			t.Run(fmt.Sprint(name, size), func(t *testing.T) {
				run(t, func(r *rig, c *testClient) {
					c.at("", 0, createOp("source", 1), writeOp(currentID, v4.FILE_SYNC4, data))
					c.at("", 0, createOp("f", 1))
					write(c)
					f := c.handle("f")
					r.crash()
					r.start(Options{Node: 2})
					got := last[v4.Read4resok](r.mount("a").do(0, f, readOp(anonymousID)))
					is(r, "all bytes by the old handle", bytes.Equal(got.Data, data) && got.Eof, true)
				})
			})
		}
	}
}

func TestLostWritesChangeTheVerifier(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		data := vfstest.Bytes(100_000, 1)
		id := last[stateID](c.at("", 0, createOp("f", 1)))
		fail := func(context.Context, honeyant.ChunkID, int) error { return honeyant.NoSpace }
		r.colony.Chunks.BeforeWrite.Store(&fail)
		w := last[v4.Write4resok](c.at("f", 0, writeOp(id, v4.UNSTABLE4, data)))
		time.Sleep(time.Minute)
		c.at("f", status(v4.NFS4ERR_NOSPC), writeOp(id, v4.UNSTABLE4, data)) // the volume reports the loss only to this call
		is(r, "same verifier", last[v4.Commit4resok](c.at("f", 0, commitOp)).Writeverf == w.Writeverf, false)
		c.at("f", status(v4.NFS4ERR_NOSPC), writeOp(id, v4.FILE_SYNC4, data))
		time.Sleep(time.Minute)
		r.colony.Chunks.BeforeWrite.Store(nil)
	})
}

func TestChangeFollowsWritesNotCommits(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		after := func(o op) string {
			time.Sleep(time.Millisecond)
			return string(last[v4.Fattr4](c.at("f", 0, o, getAttrOp(bitmapOf(v4.FATTR4_CHANGE)))).AttrVals)
		}
		write := writeOp(last[stateID](c.at("", 0, createOp("f", 1))), v4.UNSTABLE4, []byte("x"))
		first, second := after(write), after(write)
		is(r, "the same after a write", first == second, false)
		is(r, "after the commit", after(commitOp), second)
		after(setAttrOp(v4.FATTR4_TIME_MODIFY_SET, 1, 1, 0, 0)) // in 2106
		first, _ = after(write), after(write)
		is(r, "the same with a time in the future", after(commitOp) == first, false)
	})
}

func TestExclusiveCreateOutlivesTheServer(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		c.at("", 0, createOp("f", 1))
		r.start(Options{Node: 2})
		c = r.mount("a")
		c.at("", 0, createOp("f", 1))
		c.at("", errExist, createOp("f", 2))
		r.mount("b").at("", errExist, createOp("f", 1))
	})
}

func TestListingOutlivesChanges(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		const n = 200
		for i := range n {
			r.ok(r.fs.Mkdir(fmt.Sprint(i)))
		}
		c.at("", errTooSmall, readDirOp(0, 40))
		seen := map[string]int{}
		for cookie, eof := uint64(0), false; !eof; {
			reply := last[v4.Readdir4resok](c.at("", 0, readDirOp(cookie, 4000)))
			is(r, "it fits", reply.GetEncodedSizeBytes() <= 4000, true)
			name := ""
			for e := reply.Reply.Entries; e != nil; e = e.Nextentry {
				seen[e.Name]++
				cookie, name = e.Cookie, e.Name
			}
			if eof = reply.Reply.Eof; !eof {
				r.ok(r.fs.Rename(name, name+"'"))
			}
		}
		for i := range n {
			is(r, fmt.Sprint("times listed: ", i), seen[fmt.Sprint(i)], 1)
		}
	})
}

func TestEachSupportedAttributeHasAValue(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		for n := range allAttrs.without(writeOnlyAttrs).all {
			a := last[v4.Fattr4](c.at("", 0, getAttrOp(bitmapOf(n))))
			is(r, fmt.Sprint("a value for ", n), len(a.AttrVals) > 0, true)
			c.at("", errSame, &v4.NfsArgop4_OP_NVERIFY{Opnverify: v4.Nverify4args{ObjAttributes: a}})
		}
	})
}
