package nfs

import (
	"bytes"
	"encoding/binary"
	"testing"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// onXattr sends one operation of RFC 8276, which the client's library lacks, about a directory.
func (c *testClient) onXattr(dir string, want status, code v4.NfsOpnum4, args func(*encoder)) []byte {
	c.Helper()
	handle := c.handle(dir)
	e := c.encode(1, c.sequence(), handle)
	e.uint32(uint32(code))
	args(&e)
	writeRecord(c.conn, e)
	reply := <-c.replies
	is(c, "status", status(binary.BigEndian.Uint32(reply)), want)
	return reply
}

func TestOurAttributesStayOutOfCopies(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		r.ok(r.fs.Mkdir("d"))
		dir := r.stat("d").Ino
		for _, name := range []string{"user.honeyant.s3.policy", "user.honeyant.snapshot", "user.colour"} {
			r.ok(r.other.SetXattr(r.Context(), &meta.SetXattr{Ino: dir, Name: name, Value: []byte("x")}))
		}
		list := c.onXattr("d", 0, opListXattrs, func(e *encoder) { e.uint64(0); e.uint32(4096) })
		if !bytes.Contains(list, []byte("colour")) || bytes.Contains(list, []byte("honeyant.")) {
			r.Errorf("listed: %q", list)
		}
		c.onXattr("d", errPerm, opRemoveXattr, func(e *encoder) { e.string("honeyant.snapshot") })
		c.onXattr("d", 0, opSetXattr, func(e *encoder) { e.uint32(0); e.string("honeyant.stage"); e.string("1") })
		_, err := r.other.GetXattr(r.Context(), dir, "user.honeyant.stage")
		is(r, "an attribute of ours from an archive", honeyant.KindOf(err), honeyant.NoAttr)
	})
}
