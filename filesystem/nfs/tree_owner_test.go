package nfs

import (
	"testing"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// A client writes as the machine whose server it uses.
func TestClientsWriteOnlyThroughTheOwner(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		s := r.colony.NewLeased(r, func(o *metaclient.Options) { o.Node = 2 })
		v := r.colony.Open(r, func(o *vfs.Options) { o.Meta = s })
		r.start(Options{Node: 2, Volume: v})
		c := r.mount("b")
		r.ok(r.fs.Mkdir("db"))
		r.put("db/f", "one", 0o644)
		take := func(v *vfs.Volume) {
			r.ok(r.other.Sync(r.Context()))
			_, err := vfs.OwnersOf(v).Take(r.Context(), r.stat("db").Ino, "", true)
			r.ok(err)
		}
		take(v)
		old := c.open("db/f", shareBoth)
		c.at("db/f", 0, writeOp(old, v4.FILE_SYNC4, []byte("two")))

		take(r.other)
		c.at("db/f", errROFS, writeOp(old, v4.UNSTABLE4, []byte("old")))
		c.at("db/f", errROFS, writeOp(anonymousID, v4.UNSTABLE4, []byte("old")))
		c.at("db", errROFS, removeOp("f"))
		c.at("db", errROFS, createOp("g", 1))
		reader := r.mount("c")
		reader.at("db/f", errROFS, openOp(shareBoth, 0))
		reader.at("db/f", 0, readOp(anonymousID))
		c.at("db/f", 0, readOp(old))

		time.Sleep(time.Second)
		take(v)
		c.at("db/f", errROFS, writeOp(old, v4.FILE_SYNC4, []byte("old")))
		is(r, "the file", string(vfstest.ReadFile(r.T, r.fs, "db/f")), "two")
		c.at("db/f", 0, closeOp(old))
		c.at("db/f", 0, writeOp(c.open("db/f", shareBoth), v4.FILE_SYNC4, []byte("new")))

		take(r.other)
		reader.at("db/f", 0, readOp(reader.open("db/f", shareRead)))
	})
}
