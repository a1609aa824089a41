package meta

import (
	"bytes"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// MaxTouched bounds the keys that one operation may change (M5).
const MaxTouched = 4096

// Env is the input of an operation other than its arguments and the stored state.
type Env struct {
	Now         honeyant.Time // the leader's clock at the start of the evaluation
	Session     honeyant.SessionID
	Incarnation uint32
	Epoch       uint64
	// Level is the colony's format level. Records are written in that format, and rules introduced
	// by later levels do not apply yet.
	Level    wire.Level
	LowWater uint64 // the session will commit no chunk with a lower counter (rule 10)
	// StoreUp reports whether a store is reachable. If nil, all stores count as up.
	StoreUp func(honeyant.StoreID) bool
	// Opens tracks which inodes are open. If nil, none are.
	Opens OpenTable
	// Fresh reports whether an orphan is too recent for Reap to delete. If nil, none is.
	Fresh func(honeyant.VolumeID, honeyant.Ino) bool

	// NewIno is the inode number that Make assigns. If 0, Make takes the next free one.
	NewIno honeyant.Ino
	// Inodes looks an inode up in a cache of decoded inodes; ok is false on a miss. May be nil.
	Inodes func(v honeyant.VolumeID, ino honeyant.Ino) (i record.Inode, ok bool)
	// Shadow is set when the state is a session's local copy, which has no policies or stores.
	Shadow bool
	// Journal is set when a session has already acknowledged the operation under exclusive leases.
	// New chunks with too few copies are then accepted and healed later.
	Journal bool
	// Leases is the leader's view of the exclusive leases. If nil, there are none.
	Leases LeaseView
	// Full is set when the metadata disk has room only for changes that need no more space.
	Full bool
	// NoLogs is set while sync logs are paused. A commit then lists none.
	NoLogs bool
	// Silent reports whether a machine may lose the trees that it owns. If nil, none may.
	Silent func(honeyant.NodeID) bool

	survey  *lastReplicaScan // see lastReplica; may be nil
	defects *worker.Defects  // nil: a panic is not caught
	aside   *asideItems      // may be nil
	spared  *sparedFiles     // open besides Opens; may be nil
}

// LeaseView describes the exclusive leases as the calling session sees them.
type LeaseView interface {
	// Holds reports whether the session has the exclusive lease on the inode.
	Holds(f lease.OpenFile) bool
	// MayTake reports whether the session could get that lease. child marks an entry of the
	// requested directory, which is granted only if nobody has it open.
	MayTake(f lease.OpenFile, dir, child bool) bool
}

// OpenTable is the leader's in-memory record of which sessions have which inodes open (rule 22).
type OpenTable interface {
	IsOpen(v honeyant.VolumeID, ino honeyant.Ino) bool
	Add(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino)
	Remove(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino)
}

// Tx is the state as one operation sees it: the results of all earlier operations, plus its own
// changes. The first database error is kept in err and fails the operation at the end, so eval
// methods need not check each read. A missing key is not an error.
type Tx struct {
	Env
	op      Op   // set by evaluate
	item    item // see beginItem
	base    kv.Reader
	changes []kv.Change    // this operation's changes, one per key
	at      map[string]int // key -> index in changes; built once there are many
	inodes  []record.Inode // changed inodes, decoded, if Inodes is set; the last version wins
	view    *kv.Overlay    // changes on top of base; built by the first scan
	err     error

	read   fileList         // inodes that the operation read
	used   []*usageChange   // usage read or changed, written by finish
	added  []volumeChunk    // chunks recorded by this operation
	stores []honeyant.Store // cache of storeOf
	// index holds the changes of the indexes of extents. They are written last and do not count
	// towards the limits, because a session may already have acknowledged the operation.
	index []kv.Change

	charges []quotaChange // written by finish
	leaving quotaChange   // of a file that the operation replaces
	prepaid bool          // the charges may exceed the quota's limits
	views   viewing

	opens []lease.OpenFile // to be registered as open when the operation is accepted
	fresh []lease.OpenFile // new orphans that must stay for a moment
	born  []lease.OpenFile // Flush: new inodes, which the session then holds exclusively
	needs []lease.OpenFile // Flush: exclusive leases that the accepted records depend on

	actsFor honeyant.SessionID // ReplayLog: this session keeps its leases, and gets those of born

	// Memory that begin reuses for the next operation.
	slots []*record.Inode // backing store of slot
	taken int
	key   []byte      // scratch key of loadInode
	ofOne usageChange // first result of usageOf
}

// inVolume is an operation's access to one volume. Each kind of record has a type of this shape.
type inVolume struct {
	tx *Tx
	v  honeyant.VolumeID
}

// manyChanges is the number of changes above which a map is faster than a linear search.
const manyChanges = 16

// newTx starts an operation over base.
func newTx(base kv.Reader, env Env) *Tx { return &Tx{Env: env, base: base} }

// begin is like newTx, but reuses the memory of t, whose operation must be finished. Only that
// operation's keys, values and reply, and copies of anything else, stay valid.
func (t *Tx) begin(base kv.Reader, env Env) *Tx {
	// Do not keep the buffers of a large operation.
	if cap(t.changes) > 4*manyChanges || cap(t.read.files) > 4*manyChanges || len(t.slots) > 4*manyChanges {
		*t = Tx{}
	}
	*t = Tx{
		Env: env, base: base, changes: t.changes[:0], inodes: t.inodes[:0], read: fileList{files: t.read.files[:0]}, used: t.used[:0], added: t.added[:0],
		slots: t.slots, key: t.key,
	}
	return t
}

// slot returns a zeroed Inode that stays valid until the operation ends.
func (t *Tx) slot() *record.Inode {
	if t.taken == len(t.slots) {
		t.slots = append(t.slots, new(record.Inode))
	}
	i := t.slots[t.taken]
	t.taken++
	*i = record.Inode{}
	return i
}

func (t *Tx) fail(err error) {
	if t.err == nil && err != nil {
		t.err = err
	}
}

// own returns the index of this operation's change to key, or -1.
func (t *Tx) own(key []byte) int {
	if t.at != nil {
		if i, ok := t.at[string(key)]; ok {
			return i
		}
		return -1
	}
	for i := len(t.changes) - 1; i >= 0; i-- {
		if bytes.Equal(t.changes[i].Key, key) {
			return i
		}
	}
	return -1
}

func (t *Tx) change(ch kv.Change) {
	switch i := t.own(ch.Key); {
	case i >= 0:
		t.changes[i] = ch
	default:
		if t.changes == nil {
			t.changes = make([]kv.Change, 0, manyChanges/2)
		}
		t.changes = append(t.changes, ch)
		if t.at != nil {
			t.at[string(ch.Key)] = len(t.changes) - 1
		} else if len(t.changes) > manyChanges {
			t.at = make(map[string]int, max(4*manyChanges, cap(t.changes)))
			for i, c := range t.changes {
				t.at[string(c.Key)] = i
			}
		}
	}
	if t.view != nil {
		t.view.Apply(0, kv.BatchOf([]kv.Change{ch}))
	}
}

// get returns key's value.
func (t *Tx) get(key []byte) ([]byte, bool) {
	if i := t.own(key); i >= 0 {
		return bytes.Clone(t.changes[i].Value), !t.changes[i].Delete && t.err == nil
	}
	t.read.note(key)
	from := t.base
	if view := t.viewOf(key); view != nil {
		from = view
	}
	v, ok, err := from.Get(key)
	t.fail(err)
	return v, ok && t.err == nil
}

func (t *Tx) has(key []byte) bool {
	_, ok := t.get(key)
	return ok
}

// peek is like load, but does not record the inode as read, so it involves no leases. Use it only
// for data that the reply does not reveal.
func (t *Tx) peek(key []byte, fields func(*wire.Codec)) bool {
	quiet := Tx{base: t.reader()}
	ok := quiet.load(key, fields)
	t.fail(quiet.err)
	return ok
}

// load decodes key's value with fields, and reports whether that succeeded.
func (t *Tx) load(key []byte, fields func(*wire.Codec)) bool {
	v, ok := t.get(key)
	if !ok {
		return false
	}
	if err := wire.Unmarshal(v, fields); err != nil {
		t.fail(honeyant.E("meta.load", honeyant.Corrupt, record.KeyString(key), err))
		return false
	}
	return true
}

// loadInode is like load for an inode, but tries the Env.Inodes cache first.
func (t *Tx) loadInode(v honeyant.VolumeID, ino honeyant.Ino, i *record.Inode) bool {
	t.key = record.AppendInoKey(t.key[:0], record.TabInode, v, ino)
	if t.Inodes != nil && t.own(t.key) < 0 {
		if have, ok := t.Inodes(v, ino); ok {
			t.read.note(t.key)
			*i = have
			return true
		}
	}
	return t.load(t.key, i.Fields)
}

// put sets key to value. It retains both slices.
func (t *Tx) put(key, value []byte) {
	t.preserve(key)
	t.change(kv.Change{Key: key, Value: value})
}

// store encodes a record under key.
func (t *Tx) store(key []byte, fields func(*wire.Codec)) { t.put(key, t.encode(fields)) }

// encode returns a record as it is stored. One that could not be read again fails the operation.
func (t *Tx) encode(fields func(*wire.Codec)) []byte {
	value, err := t.Level.Encode(fields)
	t.fail(err)
	return value
}

// del removes key. It retains the slice.
func (t *Tx) del(key []byte) {
	t.preserve(key)
	t.change(kv.Change{Key: key, Delete: true})
}

// scan calls fn for each key in [lower, upper) until fn returns false. fn must not retain its
// arguments or change the state.
func (t *Tx) scan(lower, upper []byte, fn func(key, value []byte) bool) {
	t.read.note(lower)
	t.fail(t.readerFor(lower).Scan(lower, upper, fn))
}

// first returns the first record with a prefix, or a nil key.
func (t *Tx) first(prefix []byte) (key, value []byte) {
	t.scan(prefix, kv.PrefixEnd(prefix), func(k, v []byte) bool {
		key, value = bytes.Clone(k), bytes.Clone(v)
		return false
	})
	return key, value
}

// large reports whether an operation that works in steps has changed enough and should stop (M5).
func (t *Tx) large() bool {
	return len(t.changes) > MaxTouched/4 || t.size() > MaxOpSize/4 || t.err != nil
}

// scanReverse is like scan, in descending order.
func (t *Tx) scanReverse(lower, upper []byte, fn func(key, value []byte) bool) {
	t.read.note(lower)
	t.fail(t.readerFor(lower).ScanReverse(lower, upper, fn))
}

// readerFor returns the snapshot view that key belongs to, or else t.reader().
func (t *Tx) readerFor(key []byte) kv.Reader {
	if view := t.viewOf(key); view != nil {
		return view
	}
	return t.reader()
}

// reader returns the state including this operation's changes.
func (t *Tx) reader() kv.Reader {
	if t.view == nil && len(t.changes) == 0 {
		return t.base
	}
	if t.view == nil {
		t.view = kv.NewOverlay(t.base)
		t.view.Apply(0, kv.BatchOf(t.changes))
	}
	return t.view
}

// result finishes the operation. It returns the reply and the changes, or the first error.
func (t *Tx) result(reply Reply, err error) (Reply, *kv.Batch, error) {
	if t.err != nil {
		return nil, nil, t.err
	}
	if err != nil {
		return nil, nil, err
	}
	if t.finish(); t.err != nil {
		t.item = item{} // the sums belong to none
		return nil, nil, t.err
	}
	writeIndex(t)
	return reply, kv.BatchOf(t.changes), nil
}
