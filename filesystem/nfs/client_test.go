package nfs

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// rig is a colony in memory, a server on one node, and the volume of another node.
type rig struct {
	*testing.T
	colony *vfstest.Cluster
	s      *Server
	other  *vfs.Volume
	fs     vfstest.FS // over other
}

// run calls test in fake time, with a client whose root is not squashed.
func run(t *testing.T, test func(*rig, *testClient)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, colony: vfstest.NewCluster(t, 3, 1<<30)}
		r.other, _ = r.colony.OpenLeased(t, nil)
		r.fs = vfstest.OverVolume(r.other)
		r.start(Options{Node: 1})
		test(r, r.mount("a"))
	})
}

func (r *rig) start(o Options) {
	if o.Volume == nil {
		o.Volume, _ = r.colony.OpenLeased(r, nil)
	}
	o.Settings = r.colony.Leader.Direct()
	s, err := New(r.Context(), o)
	r.ok(err)
	r.Cleanup(s.Leave)
	r.s = s
	r.export(&Export{Path: "/", NoRootSquash: true})
}

func (r *rig) export(list ...*Export) {
	for _, e := range list {
		e.Root, e.To = honeyant.RootIno, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/24")}
		if e.Path != "/" {
			e.Root = r.stat(e.Path[1:]).Ino
		}
	}
	r.s.SetExports(list)
}

func (r *rig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) stat(path string) honeyant.Attr {
	r.Helper()
	a, err := r.fs.Stat(path)
	r.ok(err)
	return a
}

func (r *rig) put(path, text string, mode uint32) {
	vfstest.WriteFile(r.T, r.fs, path, []byte(text))
	r.ok(r.fs.Chmod(path, mode))
}

func is[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

type pipeFrom struct {
	net.Conn
	from string
}

func (p pipeFrom) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(p.from))
}

// dial returns a pipe that the server takes for a connection from an address.
func (r *rig) dial(from string) net.Conn {
	ours, theirs := net.Pipe()
	r.s.accept(pipeFrom{theirs, from}, "")
	r.Cleanup(func() { ours.Close() })
	return ours
}

// testClient speaks through the generated types, which checks the server's own encoding.
type testClient struct {
	*rig
	conn      net.Conn
	uid, seq  uint32
	session   sessionID
	v40       bool // seq then numbers its calls
	id        uint64
	replies   chan []byte
	callbacks chan v4.NfsCbArgop4
}

type op = v4.NfsArgop4

func readRecord(c net.Conn) ([]byte, error) {
	var mark uint32
	if err := binary.Read(c, binary.BigEndian, &mark); err != nil {
		return nil, err
	}
	p := make([]byte, mark&^lastFragment)
	_, err := io.ReadFull(c, p)
	return p, err
}

func writeRecord(c net.Conn, e encoder) {
	c.Write(append(binary.BigEndian.AppendUint32(nil, lastFragment|uint32(len(e.b))), e.b...))
}

func (r *rig) over(conn net.Conn) *testClient {
	c := &testClient{rig: r, conn: conn, replies: make(chan []byte, maxSlots), callbacks: make(chan v4.NfsCbArgop4, 16)}
	go func() {
		defer close(c.replies)
		for {
			p, err := readRecord(conn)
			if err != nil {
				return
			}
			if binary.BigEndian.Uint32(p[4:]) == rpcReply {
				c.replies <- p[24:]
				continue
			}
			var call v4.CbCompound4args
			if _, err := call.ReadFrom(bytes.NewReader(p[40:])); err != nil {
				r.Error(err)
				return
			}
			var e encoder
			e.words(binary.BigEndian.Uint32(p), rpcReply, 0, 0, 0, 0)
			e.value(&v4.CbCompound4res{Resarray: []v4.NfsCbResop4{&v4.NfsCbResop4_OP_CB_SEQUENCE{Opcbsequence: &v4.CbSequence4res_NFS4_OK{}}}})
			writeRecord(conn, e)
			c.callbacks <- call.Argarray[1]
		}
	}()
	return c
}

// connect returns a client with a session that may still reclaim.
func (r *rig) connect(name string) *testClient { return r.over(r.dial("127.0.0.2:700")).hello(name, 1) }
func (r *rig) mount(name string) *testClient   { return r.connect(name).reclaimed() }

func exchange(name string, boot byte) op {
	return &v4.NfsArgop4_OP_EXCHANGE_ID{OpexchangeId: v4.ExchangeId4args{
		EiaClientowner: v4.ClientOwner4{CoOwnerid: []byte(name), CoVerifier: [8]byte{boot}}, EiaStateProtect: &v4.StateProtect4A_SP4_NONE{}}}
}

func (c *testClient) hello(name string, boot byte) *testClient {
	id := last[v4.ExchangeId4resok](c.bare(0, exchange(name, boot)))
	c.session = last[v4.CreateSession4resok](c.bare(0, &v4.NfsArgop4_OP_CREATE_SESSION{OpcreateSession: v4.CreateSession4args{
		CsaClientid: id.EirClientid, CsaSequence: id.EirSequenceid, CsaFlags: v4.CREATE_SESSION4_FLAG_CONN_BACK_CHAN,
		CsaForeChanAttrs: v4.ChannelAttrs4{CaMaxrequestsize: 2 << 20, CaMaxresponsesize: 2 << 20, CaMaxoperations: 99, CaMaxrequests: 99},
		CsaSecParms:      []v4.CallbackSecParms4{&v4.CallbackSecParms4_AUTH_NONE{}},
	}})).CsrSessionid
	c.seq = 0
	return c
}

func (c *testClient) reclaimed() *testClient {
	c.do(0, &v4.NfsArgop4_OP_RECLAIM_COMPLETE{})
	return c
}

// encode returns a call of ops and of so many more operations as the caller appends.
func (c *testClient) encode(more int, ops ...op) (e encoder) {
	minor := uint32(2)
	if c.v40 {
		minor = 0
		c.seq++
	}
	e.words(c.seq, rpcCall, rpcVersion, 100003, 4, procCompound, authSys, 20, 0, 0, c.uid, c.uid, 0, authNone, 0)
	e.words(0, minor, uint32(len(ops)+more))
	for _, o := range ops {
		c.ok(e.value(o))
	}
	return e
}

func (c *testClient) bare(want status, ops ...op) []v4.NfsResop4 {
	c.Helper()
	writeRecord(c.conn, c.encode(0, ops...))
	var res v4.Compound4res
	reply := bytes.NewReader(<-c.replies)
	_, err := res.ReadFrom(reply)
	c.ok(err)
	is(c, "bytes behind the reply", reply.Len(), 0)
	is(c, "status", status(res.Status), want)
	return res.Resarray
}

func (c *testClient) sequence() op {
	c.seq++
	return &v4.NfsArgop4_OP_SEQUENCE{Opsequence: v4.Sequence4args{SaSessionid: c.session, SaSequenceid: c.seq}}
}

func (c *testClient) do(want status, ops ...op) []v4.NfsResop4 {
	c.Helper()
	if c.v40 {
		return c.bare(want, ops...)
	}
	return c.bare(want, append([]op{c.sequence()}, ops...)...)
}

// at is do after a walk to a path.
func (c *testClient) at(path string, want status, ops ...op) []v4.NfsResop4 {
	c.Helper()
	walk := []op{&v4.NfsArgop4_OP_PUTROOTFH{}}
	for _, name := range strings.Fields(strings.ReplaceAll(path, "/", " ")) {
		walk = append(walk, &v4.NfsArgop4_OP_LOOKUP{Oplookup: v4.Lookup4args{Objname: name}})
	}
	return c.do(want, append(walk, ops...)...)
}

// last returns what follows the status of the last result.
func last[T any, P interface {
	*T
	io.ReaderFrom
}](results []v4.NfsResop4) (value T) {
	var b bytes.Buffer
	results[len(results)-1].WriteTo(&b)
	b.Next(8)
	if _, err := P(&value).ReadFrom(&b); err != nil {
		panic(err)
	}
	return value
}

func (c *testClient) handle(path string) *v4.NfsArgop4_OP_PUTFH {
	c.Helper()
	return &v4.NfsArgop4_OP_PUTFH{Opputfh: v4.Putfh4args(last[v4.Getfh4resok](c.at(path, 0, &v4.NfsArgop4_OP_GETFH{})))}
}

func (c *testClient) open(path string, access uint32) stateID {
	c.Helper()
	return last[stateID](c.at(path, 0, openOp(access, 0)))
}

func openOp(access, deny uint32) *v4.NfsArgop4_OP_OPEN {
	return &v4.NfsArgop4_OP_OPEN{Opopen: v4.Open4args{ShareAccess: access, ShareDeny: deny, Openhow: &v4.Openflag4_default{}, Claim: &v4.OpenClaim4_CLAIM_FH{}}}
}

func reopenOp() op {
	o := openOp(shareBoth, 0)
	o.Opopen.Claim = &v4.OpenClaim4_CLAIM_PREVIOUS{}
	return o
}

func createOp(name string, verifier byte) op {
	o := openOp(shareBoth, 0)
	o.Opopen.Openhow = &v4.Openflag4_OPEN4_CREATE{How: &v4.Createhow4_EXCLUSIVE4_1{ChCreateboth: v4.Creatverfattr{CvaVerf: [8]byte{verifier}}}}
	o.Opopen.Claim = &v4.OpenClaim4_CLAIM_NULL{File: name}
	return o
}

func closeOp(id stateID) op { return &v4.NfsArgop4_OP_CLOSE{Opclose: v4.Close4args{OpenStateid: id}} }

func mkdirOp(name string) op {
	return &v4.NfsArgop4_OP_CREATE{Opcreate: v4.Create4args{Objtype: &v4.Createtype4_NF4DIR{}, Objname: name}}
}

func removeOp(name string) op { return &v4.NfsArgop4_OP_REMOVE{Opremove: v4.Remove4args{Target: name}} }

func readOp(id stateID) op {
	return &v4.NfsArgop4_OP_READ{Opread: v4.Read4args{Stateid: id, Count: maxIO}}
}

func writeOp(id stateID, how v4.StableHow4, data []byte) op {
	return &v4.NfsArgop4_OP_WRITE{Opwrite: v4.Write4args{Stateid: id, Stable: how, Data: data}}
}

func getAttrOp(m bitmap) op {
	return &v4.NfsArgop4_OP_GETATTR{Opgetattr: v4.Getattr4args{AttrRequest: m[:]}}
}

func setAttrOp(attr int, value ...uint32) op {
	var e encoder
	e.words(value...)
	m := bitmapOf(attr)
	return &v4.NfsArgop4_OP_SETATTR{Opsetattr: v4.Setattr4args{ObjAttributes: v4.Fattr4{Attrmask: m[:], AttrVals: e.b}}}
}

func readDirOp(cookie uint64, size uint32) op {
	return &v4.NfsArgop4_OP_READDIR{Opreaddir: v4.Readdir4args{Cookie: cookie, Maxcount: size, AttrRequest: allAttrs[:1]}}
}

// lockOp asks for a write lock on ten bytes.
func lockOp(open stateID, start uint64, reclaim bool) op {
	return &v4.NfsArgop4_OP_LOCK{Oplock: v4.Lock4args{Locktype: v4.WRITEW_LT, Reclaim: reclaim, Offset: start, Length: 10,
		Locker: &v4.Locker4_TRUE{OpenOwner: v4.OpenToLockOwner4{OpenStateid: open}}}}
}

var (
	commitOp = &v4.NfsArgop4_OP_COMMIT{}
	parentOp = &v4.NfsArgop4_OP_LOOKUPP{}
	saveOp   = &v4.NfsArgop4_OP_SAVEFH{}
)
