package meta

import (
	"bytes"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// Take requests the exclusive lease on an inode. The reply carries the records that the lease
// covers, so that the session can evaluate operations locally (Shadow). Take waits for its turn,
// and for the recall of other sessions' leases. A session that already has the lease gets the
// leader's records, which lack its unflushed changes.
//
// No lease is granted without Call.Lease, on a directory whose policy has SyncNames, in a tree that
// the machine may not change, or, unless Open is set, on a file that other sessions have open. From
// level 3 on, silent sessions do not count for that.
//
// Children also requests leases on the directory's files, symlinks and special files. Each is
// granted only if it has one name and no extended attributes, and nobody else leases it or has it
// open. Their extents are not included.
//
// If Names is not 0, the reply has at most that many entries, in listing order from the cookie
// From. If it is 0, a directory that does not fit in one reply is not granted.
type Take struct {
	Volume   honeyant.VolumeID
	Ino      honeyant.Ino
	Children bool
	From     uint64
	Names    uint32
	// Open requests a file even if other sessions have it open. From level 2 on.
	Open bool
	// Held requests more entries of a directory that the session holds, even if it is being
	// recalled. The session uses the reply only if it still holds the directory. From level 2 on.
	Held bool
}

// Bounds of what one Take grants.
const (
	maxTakeNames    = 4096      // entries of a directory
	maxTakeChildren = 1024      // child leases; also volume's page size with Children
	maxTakeExtents  = 64        // a file with more is granted without its extents
	maxTakeBytes    = 512 << 10 // keys and values
)

// Code implements Op.
func (*Take) Code() Code { return CodeTake }

func (*Take) newReply() *TakeReply { return new(TakeReply) }

// Fields implements Op.
func (o *Take) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	c.Bool(&o.Children)
	if c.More() { // older sessions ask for whole directories
		wire.Uint(c, &o.From)
		wire.Uint(c, &o.Names)
	}
	if c.Since(feature.OpenOnTake) {
		c.Bool(&o.Open)
		c.Bool(&o.Held)
	}
}

func (o *Take) eval(tx *Tx) (Reply, error) {
	i, err := tx.inode("meta.Take", o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	// The leader itself still changes an inode with a pending cut, and an orphan has extra records.
	if i.FloorVersion != 0 || i.Attr.Nlink == 0 || record.InView(o.Ino) || !tx.mayTake(lease.OpenFile{Volume: o.Volume, Ino: o.Ino}, i, false) {
		return &TakeReply{}, nil
	}
	if i.Attr.IsDir() && tx.Level >= feature.SyncNames && tx.policies(o.Volume).at(i.PolicyAt).SyncNames {
		return &TakeReply{}, tx.err
	}
	if o.Open && otherDelegate(tx, lease.OpenFile{Volume: o.Volume, Ino: o.Ino}) != 0 { // see awaitKeeper
		return &TakeReply{}, tx.err
	}
	t := taking{tx: tx, v: o.Volume, reply: TakeReply{Granted: true, Complete: true, Held: []honeyant.Ino{o.Ino}, From: o.From, Until: record.AllNames}}
	t.add(record.InoKey(record.TabInode, o.Volume, o.Ino))
	t.addAll(record.InoKey(record.TabXattr, o.Volume, o.Ino))
	switch {
	case i.Attr.IsDir():
		children := t.names(o.Ino, o.From, int(o.Names))
		if o.Children && !t.full() {
			t.children(children)
		}
	case i.Attr.IsFile():
		t.extents(i.Data)
	}
	if tx.err != nil || t.full() {
		return &TakeReply{}, tx.err
	}
	return &t.reply, nil
}

func (t *Tx) mayTake(f lease.OpenFile, i *record.Inode, child bool) bool {
	return t.Leases != nil && (i.Attr.Tree == 0 || trees{t, f.Volume}.admits(i)) && t.Leases.MayTake(f, i.Attr.IsDir(), child)
}

// taking gathers the records of a Take.
type taking struct {
	tx    *Tx
	v     honeyant.VolumeID
	reply TakeReply
	bytes int
	over  bool // the reply would exceed the limits
}

func (t *taking) full() bool { return t.over || t.bytes > maxTakeBytes }

func (t *taking) put(key, value []byte) {
	t.reply.Records = append(t.reply.Records, record.Raw{Key: bytes.Clone(key), Value: bytes.Clone(value)})
	t.bytes += len(key) + len(value)
}

func (t *taking) add(key []byte) {
	if value, ok := t.tx.get(key); ok {
		t.put(key, value)
	}
}

func (t *taking) addAll(prefix []byte) {
	t.tx.scan(prefix, kv.PrefixEnd(prefix), func(k, value []byte) bool {
		t.put(k, value)
		return !t.full()
	})
}

// names adds a directory's entries from a cookie on, and returns the candidates for child leases.
// If page is not 0, it adds at most that many, and the session fetches the rest later. Entries with
// the same cookie are never split between replies.
func (t *taking) names(dir honeyant.Ino, from uint64, page int) (children []honeyant.Ino) {
	type entry struct {
		record.Raw
		hash uint64
		record.Dentry
	}
	var list []entry
	size := t.bytes
	t.tx.scan(record.DentryFrom(t.v, dir, from), record.InoKey(record.TabDentry, t.v, dir+1), func(k, value []byte) bool {
		e := entry{Raw: record.Raw{Key: bytes.Clone(k), Value: bytes.Clone(value)}}
		if err := wire.Unmarshal(value, e.Dentry.Fields); err != nil {
			t.tx.fail(honeyant.E("meta.Take", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		e.hash, _ = record.SplitDentry(k)
		size += len(k) + len(value)
		if len(list) == maxTakeNames || size > maxTakeBytes || page > 0 && len(list) >= page {
			t.reply.Until = e.hash
			return false
		}
		list = append(list, e)
		return true
	})
	if t.reply.Until != record.AllNames {
		for len(list) > 0 && list[len(list)-1].hash == t.reply.Until {
			list = list[:len(list)-1]
		}
		t.over = page == 0 || len(list) == 0
	}
	for _, e := range list {
		if e.Type != honeyant.ModeDir && len(children) < maxTakeChildren {
			children = append(children, e.Ino)
		}
		t.reply.Records = append(t.reply.Records, e.Raw)
		t.bytes += len(e.Key) + len(e.Value)
	}
	return children
}

// children adds the listed inodes that can be leased, while the reply has room.
func (t *taking) children(list []honeyant.Ino) {
	for _, ino := range list {
		f := lease.OpenFile{Volume: t.v, Ino: ino}
		if !t.tx.mayTake(f, &record.Inode{}, true) { // common when fetching the rest of a directory
			continue
		}
		k := record.InoKey(record.TabInode, t.v, ino)
		value, ok := t.tx.get(k)
		if !ok || t.bytes+len(k)+len(value) > maxTakeBytes {
			return
		}
		var i record.Inode
		if err := wire.Unmarshal(value, i.Fields); err != nil {
			t.tx.fail(honeyant.E("meta.Take", honeyant.Corrupt, record.KeyString(k), err))
			return
		}
		if i.Attr.Nlink == 1 && i.Marks == 0 && i.FloorVersion == 0 && t.tx.mayTake(f, &i, true) {
			t.put(k, value)
			t.reply.Held = append(t.reply.Held, ino)
		}
	}
}

// extents adds a file's extents and their chunks, unless there are too many.
func (t *taking) extents(data record.DataID) {
	prefix := record.DataKey(record.TabExtent, t.v, data)
	var found []record.Raw
	chunks := map[honeyant.ChunkID]bool{}
	size := 0
	t.tx.scan(prefix, kv.PrefixEnd(prefix), func(k, value []byte) bool {
		var e record.Extent
		if err := wire.Unmarshal(value, e.Fields); err != nil {
			t.tx.fail(honeyant.E("meta.Take", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		if e.Inline == nil {
			chunks[e.Chunk] = true
		}
		found = append(found, record.Raw{Key: bytes.Clone(k), Value: bytes.Clone(value)})
		size += len(k) + len(value)
		return len(found) <= maxTakeExtents
	})
	if len(found) > maxTakeExtents || t.bytes+size > maxTakeBytes/2 {
		t.reply.Complete = false
		return
	}
	t.reply.Records = append(t.reply.Records, found...)
	t.bytes += size
	for id := range chunks {
		t.add(record.ChunkKey(record.TabChunk, t.v, id))
	}
}

// TakeReply holds the granted leases and their records.
type TakeReply struct {
	Granted  bool
	Complete bool // for a file: Records includes its extents
	Records  []record.Raw
	Held     []honeyant.Ino // now held exclusively; the requested inode comes first

	// For a directory, Records includes the entries with cookies in [From, Until).
	From, Until uint64

	Open   bool // other sessions may have the file open
	Silent bool // all of those are silent; from level 3 on
	Wanted bool // others leased the directory or were queued for it; from level 3 on
}

// Fields implements Reply.
func (r *TakeReply) Fields(c *wire.Codec) {
	c.Bool(&r.Granted)
	c.Bool(&r.Complete)
	wire.Slice(c, &r.Records, 1<<14, func(c *wire.Codec, rec *record.Raw) {
		c.Bytes(&rec.Key, 1<<10)
		c.Bytes(&rec.Value, 1<<20)
	})
	wire.Slice(c, &r.Held, maxTakeChildren+1, func(c *wire.Codec, ino *honeyant.Ino) { wire.Uint(c, ino) })
	switch whole := r.From == 0 && r.Until == record.AllNames; {
	case c.Decoding() && !c.More(): // the whole directory; older leaders send no range
		r.Until = record.AllNames
	case c.Decoding() || !whole || c.Since(feature.OpenOnTake): // so that fields can follow
		wire.Uint(c, &r.From)
		wire.Uint(c, &r.Until)
	}
	if c.Since(feature.OpenOnTake) {
		c.Bool(&r.Open)
	}
	if c.Since(feature.SilentTakes) {
		c.Bool(&r.Wanted)
		c.Bool(&r.Silent)
	}
}

// nested is Fields within another reply. It has a length there, so that it can grow.
func (r *TakeReply) nested(c *wire.Codec) {
	var b []byte
	if !c.Decoding() {
		b = c.Nested(r.Fields)
	}
	if c.View(&b, 2*maxTakeBytes); c.Decoding() && c.Err() == nil {
		if err := wire.Receive(b, r.Fields); err != nil {
			c.Failf("lease: %v", err)
		}
	}
}

// Deny removes inodes from the reply. Denying the requested inode empties the reply.
func (r *TakeReply) Deny(denied []honeyant.Ino) {
	if len(denied) == 0 || !r.Granted {
		return
	}
	gone := map[honeyant.Ino]bool{}
	for _, ino := range denied {
		gone[ino] = true
	}
	if gone[r.Held[0]] {
		*r = TakeReply{}
		return
	}
	held, records := r.Held[:0], r.Records[:0]
	for _, ino := range r.Held {
		if !gone[ino] {
			held = append(held, ino)
		}
	}
	for _, rec := range r.Records {
		if rec.Key[0] != record.TabInode || !gone[honeyant.Ino(binary.BigEndian.Uint64(rec.Key[5:]))] {
			records = append(records, rec)
		}
	}
	r.Held, r.Records = held, records
}
