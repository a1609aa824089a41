package handover

import (
	"math"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/record"
)

// The kinds of records, each with its ID and its value. The first five belong to a mount.
const (
	kindMount = 1 // 0: Mount
	kindFile  = 2 // file handle: File
	kindDir   = 3 // file handle: the directory's inode
	// Kind 4 was for io_uring.
	kindBound = 5 // inode: empty; it is the root of a bind mount

	kindSession = 16 // 0: metaclient.Saved
	kindLocks   = 17 // inode: the programs' locks
	kindChange  = 18 // number in the journal: Change
	kindBase    = 19 // inode that changes depend on: its version at the leader
	kindFlush   = 20 // 0: Flush
	kindDone    = 21 // 0: the number of the last change that the leader has acknowledged
	kindRequest = 22 // position in a ring: Request
	kindContent = 23 // inode: Content
	kindLoss    = 24 // inode: empty; it has a loss that no program has been told of
	kindRevived = 25 // directory: empty; it has its second generation, since a removal was undone
	kindStale   = 26 // inode: empty; the kernel may have pages that were changed under a lost lock
)

// unbounded is the limit of a record's lists and texts. A record notes what has happened already,
// so its writer cannot refuse it. The reader must take all that the ledger has room for.
const unbounded = math.MaxInt32

// Mount is what was negotiated with the kernel at mount time.
type Mount struct {
	Path         string
	Init         []byte // the INIT request
	Capabilities uint64 // from the INIT reply
	MaxWrite     uint32
	Generation   uint32 // of all inodes; the kernel drops an inode whose generation changes
	Salt         uint64 // odd; added to request IDs, which restart on each mount
}

func (m *Mount) fields(c *wire.Codec) {
	c.String(&m.Path, unbounded)
	c.Bytes(&m.Init, unbounded)
	wire.Uint(c, &m.Capabilities)
	wire.Uint(c, &m.MaxWrite)
	wire.Uint(c, &m.Generation)
	wire.Uint(c, &m.Salt)
	for range 5 { // 0.8.0 reads the layout of io_uring here, which is zero over /dev/fuse
		wire.Uint(c, new(uint64))
	}
}

// File is a file that the kernel has open.
type File struct {
	Ino            honeyant.Ino
	Flags          uint32
	Owners         []uint64 // of the POSIX locks requested through it
	Request        uint64   // that opened it
	Flock          uint64   // the owner of its flock, with FileFlocked
	Opener, Locker uint32   // fence.Users, with FileUsers
}

// Bits of File.Flags.
const (
	FileRead = 1 << iota
	FileWrite
	FileAppend
	FileSync
	FileDirect    // O_DIRECT
	FilePastCache // it bypasses the page cache
	FileNoFlush   // it closes without a FLUSH request
	FileUnnamed   // it has no name yet, and may get one
	FileFlocked
	FileUsers
	FileFenced
	FileLostLock // fenced because a lock taken through it is lost
)

// Has reports whether a bit of Flags is set.
func (f *File) Has(bit uint32) bool { return f.Flags&bit != 0 }

func (f *File) fields(c *wire.Codec) {
	wire.Uint(c, &f.Ino)
	wire.Uint(c, &f.Flags)
	wire.Slice(c, &f.Owners, unbounded, func(c *wire.Codec, o *uint64) { wire.Uint(c, o) })
	wire.Uint(c, &f.Request)
	if f.Has(FileFlocked) {
		wire.Uint(c, &f.Flock)
	}
	if f.Has(FileUsers) {
		wire.Uint(c, &f.Opener)
		wire.Uint(c, &f.Locker)
	}
}

func sessionFields(s *metaclient.Saved) func(*wire.Codec) {
	return func(c *wire.Codec) {
		wire.Uint(c, &s.ID)
		wire.Uint(c, &s.Incarnation)
		wire.Uint(c, &s.Generation)
	}
}

// lockFields is the record of a file's locks. It ends with agreed only if that is set.
func lockFields(list *filelock.List, agreed *bool) func(*wire.Codec) {
	return func(c *wire.Codec) {
		wire.Slice(c, (*[]filelock.Lock)(list), unbounded, func(c *wire.Codec, l *filelock.Lock) { l.Fields(c) })
		if *agreed || c.Decoding() && c.More() {
			c.Bool(agreed)
		}
	}
}

func numberFields(n *uint64) func(*wire.Codec) { return func(c *wire.Codec) { wire.Uint(c, n) } }

// Change is a change in the journal.
type Change struct {
	meta.JournalRecord
	Touched []record.Touched
	Request uint64 // the program's call that made it, or Repeated

	Seq  uint64 // its number in the journal
	Size int    // of its record in bytes; set by Load
}

// Repeated stands for the number of a call whose effect nobody relies on before it is durable.
// After a crash its caller makes it again, as NFS clients do, so the crash loses nothing.
const Repeated = ^uint64(0)

func (ch *Change) fields(c *wire.Codec) {
	ch.JournalRecord.Fields(c)
	wire.Slice(c, &ch.Touched, unbounded, func(c *wire.Codec, t *record.Touched) { t.Fields(c) })
	wire.Uint(c, &ch.Request)
}

// Flush is a batch of changes on its way to the leader. Resending it under the same slot and
// sequence number applies it exactly once, whether or not the leader had received it.
type Flush struct {
	First, Changes uint64
	metaclient.Sent
}

func (f *Flush) fields(c *wire.Codec) {
	wire.Uint(c, &f.First)
	wire.Uint(c, &f.Changes)
	wire.Uint(c, &f.Slot)
	wire.Uint(c, &f.Seq)
}

// Request is the progress of a program's call. If a daemon is killed before it answers, the next
// one gets the same call. It must not make the change twice: mkdir would fail with EEXIST, and an
// append would be doubled.
type Request struct {
	Number uint64
	State  RequestState
	Value  uint64
	Slot   uint32
	Code   meta.Code
}

// RequestState says how far a call has come.
type RequestState uint8

// The states of a call.
const (
	RequestDone      RequestState = iota // Value is the inode that it created, or 0
	RequestSent                          // to the leader, with Value as the sequence number
	RequestAppending                     // to the write buffer, at offset Value
	RequestFailed
)

func (r *Request) fields(c *wire.Codec) {
	wire.Uint(c, &r.Number)
	wire.Uint(c, &r.State)
	wire.Uint(c, &r.Value)
	wire.Uint(c, &r.Slot)
	wire.Uint(c, &r.Code)
}

// Answered returns the call's progress after the leader's answer.
func (r Request) Answered(reply meta.Reply, err error) Request {
	r.State, r.Value = RequestDone, 0
	if err != nil {
		r.State = RequestFailed
	} else if e, ok := reply.(*meta.EntryReply); ok {
		r.Value = uint64(e.Attr.Ino)
	}
	return r
}

// Content identifies the committed content that a file's buffered bytes build on. Each commit
// changes mtime (rule 16).
type Content struct {
	Mtime honeyant.Time
	Size  uint64
}

// ContentOf returns the content of a file with these attributes.
func ContentOf(a *honeyant.Attr) Content { return Content{a.Mtime, a.Size} }

func (co *Content) fields(c *wire.Codec) {
	wire.Time(c, &co.Mtime)
	wire.Uint(c, &co.Size)
}
