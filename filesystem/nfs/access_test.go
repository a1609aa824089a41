package nfs

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
)

func TestClientsStayInTheirExports(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		for _, dir := range []string{"a", "a/rw", "a/rw/sub", "a/ro", "private"} {
			r.ok(r.fs.Mkdir(dir))
			r.ok(r.fs.Chmod(dir, 0o777))
		}
		r.put("a/ro/f", "x", 0o666)
		earlier := c.handle("private")
		r.export(&Export{Path: "/a/rw"}, &Export{Path: "/a/ro", ReadOnly: true})
		c.do(errStale, earlier)
		c.at("private", errNoEnt)
		c.at("a/rw/..", errBadName)
		c.at("a/rw/sub", errROFS, parentOp, parentOp, mkdirOp("d"))
		c.at("a/ro", errROFS, createOp("new", 1))
		c.at("a/ro", errROFS, removeOp("f"))
		for _, o := range []op{openOp(shareWrite, 0), writeOp(anonymousID, 0, nil), setAttrOp(v4.FATTR4_SIZE, 0, 0)} {
			c.at("a/ro/f", errROFS, o)
		}
		c.at("a/ro/f", errXDev, saveOp, c.handle("a/rw"), &v4.NfsArgop4_OP_LINK{Oplink: v4.Link4args{Newname: "f"}})

		sub := c.handle("a/rw/sub")
		r.ok(r.fs.Rename("a/rw/sub", "private/sub"))
		c.do(errNoEnt, sub, parentOp)
		sub.Opputfh.Object[handleSigned-1]++
		c.do(errStale, sub)

		for _, from := range []string{"127.0.1.2:700", "127.0.0.2:1024"} {
			_, err := r.dial(from).Write([]byte{0})
			is(r, "refused: "+from, err != nil, true)
		}
	})
}

func TestPermissions(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		r.ok(r.fs.Mkdir("tmp"))
		r.ok(r.fs.Chmod("tmp", 0o1777))
		r.put("tmp/secret", "x", 0o660)
		r.put("tmp/setuid", "x", 0o4777)
		r.export(&Export{Path: "/"})
		for _, o := range []op{openOp(shareRead, 0), readOp(bypassID), writeOp(anonymousID, 0, nil), setAttrOp(v4.FATTR4_SIZE, 0, 0)} {
			c.at("tmp/secret", errAccess, o)
		}
		r.connect("b").at("tmp/secret", errAccess, reopenOp())
		c.at("tmp/secret", errPerm, setAttrOp(v4.FATTR4_MODE, 0o666))
		c.at("tmp/secret", errPerm, setAttrOp(v4.FATTR4_ACL, 0))
		c.at("tmp", errPerm, removeOp("secret"))
		c.at("", errAccess, mkdirOp("d"))
		id := last[stateID](c.at("tmp", 0, createOp("mine", 1)))
		is(r, "the owner", r.stat("tmp/mine").UID, nobody)
		c.at("tmp/secret", errBadStateID, readOp(id))
		c.at("tmp/mine", errPerm, setAttrOp(v4.FATTR4_OWNER, 1, '0'<<24))
		c.at("tmp/setuid", 0, writeOp(anonymousID, v4.FILE_SYNC4, []byte("y")))
		is(r, "the mode after a write", r.stat("tmp/setuid").Mode&0o7777, 0o777)
	})
}

func TestACLsSurviveTheRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var list acl.List
		for _, p := range []principal{fileOwner, {acl.User, 1}, {acl.User, 2}, fileGroup, {acl.Group, 1}, {acl.Mask, acl.NoID}, everyone} {
			list = append(list, acl.Entry{Tag: p.tag, ID: p.id, Perm: uint16(random.IntN(8))})
		}
		aces := toACEs(list, 0, true)
		back := fromACEs(aces)
		same := slices.Equal(toACEs(back, 0, true), aces)
		for i := range uint32(4 * 3 * 8) {
			u, want := user{uid: i % 4, gid: i / 4 % 3}, uint16(i/12)
			same = same && u.allowedBy(list, 2, want) == u.allowedBy(back, 2, want)
		}
		if !same {
			t.Fatalf("%v came back as %v", list, back)
		}
	}
}

func TestInnerExportKeepsItsOwnRules(t *testing.T) {
	here, there := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/24")}, []netip.Prefix{netip.MustParsePrefix("127.0.0.9/32")}
	for name, inner := range map[string]Export{
		"networks": {To: there}, "TLS": {To: here, TLS: &tls.Config{}}, "listener": {To: here, Listen: "vpn"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig, c *testClient) {
				for _, dir := range []string{"hr", "hr/sub", "open", "open/sub"} {
					r.ok(r.fs.Mkdir(dir))
				}
				r.put("hr/sub/f", "x", 0o666)
				_, err := meta.Do(r.Context(), r.colony.Leader.Direct(), &meta.Make{
					Volume: honeyant.MainVolume, Parent: honeyant.RootIno, Name: honeyant.SnapshotDir, Mode: honeyant.ModeDir | 0o755})
				r.ok(err)
				c.at(honeyant.SnapshotDir, 0, readDirOp(0, 999))
				hr, sub, open := c.handle("hr"), c.handle("hr/sub"), c.handle("open/sub")
				inner.Path, inner.Root = "/hr", r.stat("hr").Ino
				r.s.SetExports([]*Export{{Path: "/", Root: honeyant.RootIno, To: here, NoRootSquash: true}, &inner})

				c.at("hr/sub/f", errAccess)
				c.at("hr", 0, getAttrOp(bitmapOf(v4.FATTR4_MODE)))
				c.at("hr", errROFS, setAttrOp(v4.FATTR4_MODE, 0o777))
				c.at(honeyant.SnapshotDir, errAccess, readDirOp(0, 999))
				c.at("", errAccess, removeOp("hr"))
				c.at("", errAccess, saveOp, &v4.NfsArgop4_OP_RENAME{Oprename: v4.Rename4args{Oldname: "hr", Newname: "mine"}})
				for _, earlier := range []op{hr, sub} {
					c.do(errAccess, earlier, readDirOp(0, 999))
					c.do(errAccess, earlier, createOp("f", 1))
				}
				c.do(0, open, mkdirOp("d"))
			})
		})
	}
}

func TestEarlierHandleDoesNotPassAnInnerExport(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		r.ok(r.fs.Mkdir("ro"))
		earlier := c.handle("ro")
		r.export(&Export{Path: "/", NoRootSquash: true}, &Export{Path: "/ro", ReadOnly: true})
		c.do(errStale, earlier, mkdirOp("d"))
	})
}

func TestStateIDLendsNoPermission(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		r.put("f", "x", 0o666)
		c.uid = 1000
		id := c.open("f", shareBoth)
		uses := []op{readOp(id), writeOp(id, v4.FILE_SYNC4, []byte("y"))}
		try := func(uid uint32, want status) {
			t.Helper()
			for _, o := range uses {
				c.uid = uid
				c.at("f", want, o)
			}
		}
		try(1001, 0)
		r.ok(r.fs.Chmod("f", 0o600))
		try(1001, errAccess)
		try(1000, 0) // a descriptor outlives a chmod

		r.ok(r.fs.Chmod("f", 0o644))
		c.uid = 1001
		c.at("f", errAccess, writeOp(c.open("f", shareRead), v4.FILE_SYNC4, []byte("y"))) // under the same owner
	})
}

func TestOpenOfASpecialFileLetsTheClientLookItUp(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		older := r.mount40("b", 1)
		for _, kind := range []v4.NfsFtype4{v4.NF4FIFO, v4.NF4SOCK, v4.NF4CHR, v4.NF4BLK} {
			_, err := r.other.Make(r.Context(), vfs.NewNode{Parent: honeyant.RootIno, Name: fmt.Sprint(kind), Mode: fileTypes[kind] | 0o666})
			r.ok(err)
			o := openOp(shareRead, 0)
			o.Opopen.Claim = &v4.OpenClaim4_CLAIM_NULL{File: fmt.Sprint(kind)}
			c.at("", errSymlink, o)
			older.at("", errSymlink, older.mine(o))
		}
	})
}

func TestOnlyATruncationNeedsItsStateID(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		r.put("f", "x", 0o644)
		c := r.mount40("b", 1)
		stray := func(o op) op {
			o.(*v4.NfsArgop4_OP_SETATTR).Opsetattr.Stateid = stateID{Seqid: 7, Other: stateKey{7}}
			return o
		}
		c.at("f", 0, stray(setAttrOp(v4.FATTR4_MODE, 0o600)))
		c.at("f", errStaleStateID, stray(setAttrOp(v4.FATTR4_SIZE, 0, 0)))
		is(r, "mode", r.stat("f").Mode&0o777, 0o600)
		is(r, "size", r.stat("f").Size, 1)
	})
}

func TestOutsiderClearsSetgid(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		v, _ := r.colony.OpenLeased(r, nil)
		r.start(Options{Node: 1, Volume: v})
		r.put("f", "x", 0o2666)
		c := r.mount("a")
		c.uid = 1000
		c.at("f", 0, writeOp(anonymousID, v4.FILE_SYNC4, []byte("y")))
		is(r, "the mode", r.stat("f").Mode&0o7777, 0o666)
	})
}

func TestModeOfAnOutsidersTruncationKeepsNoSetgid(t *testing.T) {
	run(t, func(r *rig, _ *testClient) {
		v, _ := r.colony.OpenLeased(r, nil)
		r.start(Options{Node: 1, Volume: v})
		r.put("f", "x", 0o6666)
		c := r.mount("a")
		c.uid = 1000
		truncate := setAttrOp(v4.FATTR4_SIZE, 0, 0, 0o2666).(*v4.NfsArgop4_OP_SETATTR)
		both := bitmapOf(v4.FATTR4_SIZE, v4.FATTR4_MODE)
		truncate.Opsetattr.ObjAttributes.Attrmask = both[:]
		c.at("f", 0, truncate)
		is(r, "the mode", r.stat("f").Mode&0o7777, 0o666)
	})
}
