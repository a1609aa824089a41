package meta

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// Flush replays a session's journal: the changes that it has already acknowledged locally under
// exclusive leases (rules 19, 20). The records are evaluated in order, each on top of the previous
// ones. A record is refused, and changes nothing, if:
//
//   - It uses an inode whose exclusive lease the session has lost. The error is Stale.
//   - It fails at the leader, which can happen only after such a loss. The error is its own.
//   - It uses a non-directory that a refused record used, or any inode that a refused record would
//     have created. The error is that record's.
//
// The session gets exclusive leases on the inodes that accepted records create. If the records are
// too much for one operation, Flush returns TooLarge and changes nothing; send fewer at a time.
type Flush struct {
	Volume   honeyant.VolumeID
	Records  []JournalRecord // at most MaxJournalRecords, of at most MaxJournalBytes
	LowWater uint64          // as in Commit; the records' own LowWater is ignored

	// Whole makes the Flush fail with Stale, and change nothing, if a lease is lost. The session
	// then sends it again with Premises. From level 5 on.
	Whole bool
	// Premises, one for each record, stand in for the leases: see Premise. From level 5 on.
	Premises []Premise
}

// JournalRecord is one change: Make without Open, Link, Unlink, Rmdir, Rename, SetAttr, SetXattr,
// RemoveXattr, or Commit without Append.
type JournalRecord struct {
	Now honeyant.Time
	Ino honeyant.Ino // for Make: the new inode's number, from ReserveInodes
	// Closed is set if the session has no inode open that loses its last name by this change. The
	// exclusive lease means that nobody else has, so the inode can be deleted at once.
	Closed bool
	Op     Op
}

// Limits of one Flush. It may change more keys than other operations, because its caller cannot
// predict their number.
const (
	MaxJournalRecords = 2048
	MaxJournalBytes   = 512 << 10
	maxFlushTouched   = 4 * MaxTouched
	maxRefused        = 32
)

// Code implements Op.
func (*Flush) Code() Code { return CodeFlush }

func (*Flush) newReply() *FlushReply { return new(FlushReply) }

// Fields implements Op.
func (o *Flush) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.Records, MaxJournalRecords, journalRecord)
	wire.Uint(c, &o.LowWater)
	if c.Since(feature.LateChanges) {
		c.Bool(&o.Whole)
		wire.Slice(c, &o.Premises, MaxJournalRecords, func(c *wire.Codec, p *Premise) { p.fields(c) })
	}
	if (c.Decoding() || o.late()) && c.Since(feature.Conflicts) {
		wire.Extend(c, o.Premises, func(c *wire.Codec, p *Premise) { p.laterFields(c) })
	}
}

// Fields encodes or decodes a single record, for a session's own storage.
func (r *JournalRecord) Fields(c *wire.Codec) { journalRecord(c, r) }

func journalRecord(c *wire.Codec, r *JournalRecord) {
	wire.Time(c, &r.Now)
	wire.Uint(c, &r.Ino)
	c.Bool(&r.Closed)
	var raw []byte
	if !c.Decoding() && r.Op != nil {
		raw = c.Nested(opFields(r.Op))
	}
	if c.View(&raw, MaxJournalBytes); !c.Decoding() || c.Err() != nil || len(raw) == 0 {
		return
	}
	var code Code
	if wire.Uint(wire.NewDecoder(raw), &code); code == CodeFlush {
		c.Failf("a journal within a journal")
		return
	}
	op, err := DecodeOp(raw)
	if err != nil {
		c.Failf("journal record: %v", err)
	}
	r.Op = op
}

func (o *Flush) eval(tx *Tx) (Reply, error) {
	const op = "meta.Flush"
	if tx.Session == 0 || tx.Leases == nil {
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("only a session has a journal"))
	}
	if o.late() && len(o.Premises) != len(o.Records) {
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("each record needs a premise"))
	}
	f := flushing{tx: tx, v: o.Volume, late: o.late(), base: &inner{t: tx}, poisoned: map[honeyant.Ino]honeyant.Kind{}, born: map[honeyant.Ino]bool{}}
	f.client = fromClient(tx)
	f.unused = f.numbersUnused(o.Records)
	tx.changes = slices.Grow(tx.changes, 2*len(o.Records))
	reply := &FlushReply{Full: tx.Full}
	for n := f.skipReplayed(o.Records); n < len(o.Records) && !reply.Rest; n++ {
		if len(reply.Refused) == maxRefused {
			reply.Rest = true
			break
		}
		if f.late {
			f.decideLate(o, n, reply)
		} else {
			kind, ok := f.record(&o.Records[n])
			if !ok {
				reply.refuse(n, kind)
			}
		}
		if last := len(reply.Refused) - 1; o.Whole && last >= 0 && f.needsPremises(reply.Refused[last].Kind) {
			return nil, honeyant.E(op, honeyant.Stale, "", errors.New("a lease is lost"))
		}
		if f.base.fault != nil {
			return nil, f.base.fault
		}
		const rest = 64 // keys reserved for finishing the operation
		if len(tx.changes) > maxFlushTouched-rest || f.bytes > MaxOpSize-rest<<10 {
			return nil, honeyant.E(op, honeyant.TooLarge, "", errors.New("too much at a time"))
		}
	}
	reply.NoLogs = f.noLogs
	return reply, nil
}

// flushing is the state of one Flush evaluation.
type flushing struct {
	tx       *Tx
	v        honeyant.VolumeID
	base     *inner
	poisoned map[honeyant.Ino]honeyant.Kind // later records on these fail with this kind
	born     map[honeyant.Ino]bool
	late     bool // it has premises, and needs no lease
	client   bool // a client sends it, so its numbers are not trusted
	unused   bool // before the Flush, no inode had a number that it assigns
	bytes    int  // changed so far
	noLogs   bool // a commit's reply has said so
	sub      Tx   // reused for each record
	settled  settled
}

// needsPremises reports whether a record that is refused for a reason can still be kept by a late
// Flush. That keeps what an owner fences from level 6 on.
func (f *flushing) needsPremises(why honeyant.Kind) bool {
	return why == honeyant.Stale || why == honeyant.ReadOnly && f.tx.Level >= feature.Conflicts
}

// record evaluates one record. If it is refused, ok is false and why gives the reason.
func (f *flushing) record(r *JournalRecord) (why honeyant.Kind, ok bool) {
	mk, isMake := r.Op.(*Make)
	if !f.allowed(r.Op) || isMake && !f.fresh(r.Ino) {
		return f.refuse(r, isMake, nil, honeyant.Invalid)
	}
	sub := f.begin(r)
	reply, changes, err := evaluate(sub, r.Op)
	if f.base.fault != nil {
		return honeyant.Other, false
	}
	looked := sub.read
	if err == nil {
		for _, ch := range changes.Changes() {
			if !entersTrash(ch.Key) {
				looked.note(ch.Key)
			}
		}
	}
	made := false
	for _, file := range looked.files {
		if why, bad := f.poisoned[file.Ino]; bad {
			return f.refuse(r, isMake, looked.files, why)
		}
		if isMake && file.Ino == r.Ino {
			made = mk.Volume == f.v
		} else if !f.born[file.Ino] && !f.tx.Leases.Holds(file) {
			return f.refuse(r, isMake, looked.files, honeyant.Stale)
		}
	}
	if err == nil && isMake && !made { // the name was taken by another file meanwhile
		return f.refuse(r, isMake, looked.files, honeyant.Stale)
	}
	if err != nil {
		return f.refuse(r, isMake, looked.files, honeyant.KindOf(err))
	}
	f.accept(reply, changes)
	f.note(looked.files, r.Ino, made)
	return 0, true
}

// begin starts the evaluation of a record.
func (f *flushing) begin(r *JournalRecord) *Tx {
	env := f.tx.Env
	env.Now, env.NewIno, env.Journal, env.Opens = r.Now, 0, true, bornOpen{env.Opens, f.born}
	if r.Op.Code() == CodeMake {
		env.NewIno = r.Ino
	}
	if r.Closed && !f.late {
		env.Opens = nil // safe: the record is refused unless the leases are still held
	}
	return f.sub.begin(f.base, env)
}

// accept adds the result of that evaluation to the Flush.
func (f *flushing) accept(reply Reply, changes *kv.Batch) {
	if commit, ok := reply.(*CommitReply); ok && commit.NoLogs {
		f.noLogs = true
	}
	f.bytes += changes.Size()
	for _, ch := range changes.Changes() {
		f.tx.change(ch)
	}
	f.tx.fresh = append(f.tx.fresh, f.sub.fresh...)
}

// note records the leases that an accepted record depends on, and the inode that it created.
func (f *flushing) note(looked []lease.OpenFile, ino honeyant.Ino, made bool) {
	for _, file := range looked {
		if !f.born[file.Ino] && !(made && file.Ino == ino) {
			f.tx.needs = append(f.tx.needs, file)
		}
	}
	if made {
		f.born[ino] = true
		f.tx.born = append(f.tx.born, lease.OpenFile{Volume: f.v, Ino: ino})
	}
}

// fresh reports whether ino has been handed out and no inode has that number.
func (f *flushing) fresh(ino honeyant.Ino) bool {
	if ino == 0 || uint64(ino) > f.tx.count(record.CounterInode) {
		return false
	}
	if f.client && numberLingers(f.tx, f.v, ino) {
		return false
	}
	return f.unused && !f.born[ino] || !f.load(ino, new(record.Inode))
}

// numbersUnused reports whether the range of the new inodes' numbers is empty. They are usually
// consecutive, so one seek replaces a read for each.
func (f *flushing) numbersUnused(records []JournalRecord) bool {
	var first, last honeyant.Ino
	for _, r := range records {
		if r.Ino != 0 {
			first, last = min(cmp.Or(first, r.Ino), r.Ino), max(last, r.Ino)
		}
	}
	if first == last {
		return false
	}
	empty, end := true, kv.PrefixEnd(record.InoKey(record.TabInode, f.v, last))
	err := f.base.Scan(record.InoKey(record.TabInode, f.v, first), end, func(_, _ []byte) bool {
		empty = false
		return false
	})
	return empty && err == nil
}

// load reads an inode without recording it as read.
func (f *flushing) load(ino honeyant.Ino, i *record.Inode) bool {
	raw, ok, err := f.base.Get(record.InoKey(record.TabInode, f.v, ino))
	return err == nil && ok && wire.Unmarshal(raw, i.Fields) == nil
}

// refuse poisons the inode that r would have created, and the non-directories that it used.
func (f *flushing) refuse(r *JournalRecord, isMake bool, looked []lease.OpenFile, why honeyant.Kind) (honeyant.Kind, bool) {
	if isMake {
		f.poison(r.Ino, why)
	}
	for _, file := range looked {
		if i := new(record.Inode); !f.load(file.Ino, i) || !i.Attr.IsDir() {
			f.poison(file.Ino, why)
		}
	}
	return why, false
}

func (f *flushing) poison(ino honeyant.Ino, why honeyant.Kind) {
	if _, already := f.poisoned[ino]; !already {
		f.poisoned[ino] = why
	}
}

// allowed reports whether op may appear in a journal.
func (f *flushing) allowed(op Op) bool {
	switch o := op.(type) {
	case *Make:
		return !o.Open && o.Volume == f.v
	case *Link:
		return o.Volume == f.v
	case *Unlink:
		return o.Volume == f.v
	case *Rmdir:
		return o.Volume == f.v
	case *Rename:
		return o.Volume == f.v
	case *SetAttr:
		return o.Volume == f.v
	case *SetXattr:
		return o.Volume == f.v
	case *RemoveXattr:
		return o.Volume == f.v
	case *Commit:
		return !o.Append && o.Volume == f.v
	}
	return false
}

// inner reads the state with the changes that a Flush has made so far. Each record is evaluated
// against it.
type inner struct {
	t     *Tx
	fault error
}

// Get implements kv.Reader.
func (b *inner) Get(key []byte) ([]byte, bool, error) {
	if i := b.t.own(key); i >= 0 {
		return bytes.Clone(b.t.changes[i].Value), !b.t.changes[i].Delete, nil
	}
	v, ok, err := b.t.base.Get(key)
	b.note(err)
	return v, ok, err
}

// Scan implements kv.Reader.
func (b *inner) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	err := b.t.reader().Scan(lower, upper, fn)
	b.note(err)
	return err
}

// ScanReverse implements kv.Reader.
func (b *inner) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	err := b.t.reader().ScanReverse(lower, upper, fn)
	b.note(err)
	return err
}

func (b *inner) note(err error) {
	if b.fault == nil {
		b.fault = err
	}
}

var _ kv.Reader = (*inner)(nil)

// bornOpen treats the inodes that a Flush created as open. The session may have them open without
// having told the leader (rule 22).
type bornOpen struct {
	OpenTable
	born map[honeyant.Ino]bool
}

// IsOpen implements OpenTable.
func (o bornOpen) IsOpen(v honeyant.VolumeID, ino honeyant.Ino) bool {
	return o.born[ino] || o.OpenTable != nil && o.OpenTable.IsOpen(v, ino)
}

// FlushReply lists the records that were not applied.
type FlushReply struct {
	Refused []Refusal // ascending
	Rest    bool      // the records after the last of Refused, and from Decided on, must be sent again
	Full    bool      // metadata disk full: the session must journal nothing that Grows
	NoLogs  bool      // a sync log was not listed: the session must end its logs. From level 3 on

	Conflict *Conflict // of the last of Refused; may be nil. Only at level 5

	Conflicts []Conflict // ascending, and not among Refused. From level 6 on
	Decided   uint32     // with Rest, so many records at least are decided. From level 6 on
}

func (r *FlushReply) refuse(n int, why honeyant.Kind) {
	r.Refused = append(r.Refused, Refusal{Index: uint32(n), Kind: why})
}

// Refusal identifies a refused record and gives the reason.
type Refusal struct {
	Index uint32
	Kind  honeyant.Kind
}

// Fields implements Reply.
func (r *FlushReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Refused, maxRefused, func(c *wire.Codec, f *Refusal) {
		wire.Uint(c, &f.Index)
		wire.Uint(c, &f.Kind)
	})
	c.Bool(&r.Rest)
	if c.More() {
		c.Bool(&r.Full)
	}
	if c.Since(feature.SyncLogs) {
		c.Bool(&r.NoLogs)
	}
	if c.Since(feature.LateChanges) {
		optional(c, &r.Conflict, (*Conflict).fields)
	}
	if (c.Decoding() || len(r.Conflicts) > 0) && c.Since(feature.Conflicts) {
		wire.Uint(c, &r.Decided)
		conflictList(c, &r.Conflicts)
	}
}
