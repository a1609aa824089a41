package meta

import (
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// A sync log holds writes to one file that fsync has acknowledged and that are not committed yet
// (doc/internals/synclog.md). The metadata lists the log, so that the leader can replay it before
// anyone else uses the file. All of this needs level 3.

// LogMark is what a Commit says about its file's sync log. The zero value says nothing.
type LogMark struct {
	ID     honeyant.ChunkID
	Done   uint64             // the commit includes the records up to this one
	Below  uint64             // and the bytes of later ones before this offset
	Stores []honeyant.StoreID // if not empty, the log is new
	From   honeyant.Ino       // a deleted file that had this log before, or 0
}

func (m *LogMark) fields(c *wire.Codec) {
	set := !m.ID.IsZero()
	if c.Bool(&set); !set {
		return
	}
	wire.Chunk(c, &m.ID)
	wire.Uint(c, &m.Done)
	wire.Uint(c, &m.Below)
	wire.Slice(c, &m.Stores, record.MaxLogStores, wire.Uint[honeyant.StoreID])
	wire.Uint(c, &m.From)
	if m.ID.IsZero() {
		c.Failf("a sync log without an ID")
	}
}

// markLog records a commit's LogMark. noLogs means that the session must end its logs.
func (t *Tx) markLog(v honeyant.VolumeID, ino honeyant.Ino, m *LogMark) (noLogs bool, err error) {
	if m.ID.IsZero() || t.Shadow {
		return false, nil
	}
	if err := mayUseLog("meta.Commit", t, m.ID); err != nil {
		return false, err
	}
	k := record.InoKey(record.TabSyncLog, v, ino)
	var l record.SyncLog
	there := t.load(k, l.Fields)
	switch {
	case there && l.ID == m.ID:
		l.Done, l.Below = max(l.Done, m.Done), m.Below
	case len(m.Stores) == 0:
		return false, t.err
	case there && l.Open():
		return false, honeyant.E("meta.Commit", honeyant.Internal, record.InoString(ino), errors.New("the file has another sync log"))
	case m.From != 0: // even in a pause: fsync may have acknowledged this file's records
		abandoned, ok := m.take(t, v)
		if !ok {
			return true, t.err
		}
		l, noLogs = record.SyncLog{ID: m.ID, Stores: m.Stores, Done: m.Done, Abandoned: abandoned}, t.NoLogs || abandoned
	case t.NoLogs:
		return true, t.err
	default:
		l = record.SyncLog{ID: m.ID, Stores: m.Stores, Done: m.Done}
	}
	t.store(k, l.Fields)
	return noLogs, t.err
}

// take takes the log from its last file, and reports whether it could. After a replay it cannot:
// the stores may have deleted the log, with the first record of the next file.
func (m *LogMark) take(t *Tx, v honeyant.VolumeID) (abandoned, ok bool) {
	k := record.InoKey(record.TabSyncLog, v, m.From)
	var l record.SyncLog
	if !t.load(k, l.Fields) || l.ID != m.ID || !l.Open() {
		return false, false
	}
	t.del(k)
	return l.Abandoned, true
}

// replayedFrom reports whether only a replay of the session's own log has changed the content that
// it expects.
func (t *Tx) replayedFrom(v honeyant.VolumeID, a *honeyant.Attr, expect Content) bool {
	var l record.SyncLog
	return t.load(record.InoKey(record.TabSyncLog, v, a.Ino), l.Fields) && continues(t, l.ID.Session()) && l.After == record.StampOf(a) &&
		expect.matches(&honeyant.Attr{Size: l.Before.Size, Mtime: l.Before.Mtime})
}

// EndLog is a session's last word on a sync log.
type EndLog struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino // 0: abandon all logs of the session, which a new process has resumed
	Log    honeyant.ChunkID
	// Lost abandons the log: the session has dropped the bytes, and waits for the replay like any
	// other. The file gets a new version. Otherwise all records are committed.
	Lost bool
	// LowWater is as in Commit. It releases the last commit's chunks for defragmenting.
	LowWater uint64
}

// Code implements Op.
func (*EndLog) Code() Code { return CodeEndLog }

func (*EndLog) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *EndLog) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Chunk(c, &o.Log)
	c.Bool(&o.Lost)
	wire.Uint(c, &o.LowWater)
}

func (o *EndLog) eval(tx *Tx) (Reply, error) {
	if err := mayUseLog("meta.EndLog", tx, o.Log); err != nil {
		return nil, err
	}
	if o.Ino != 0 && !o.Lost {
		if l := (SyncLog{File: lease.OpenFile{Volume: o.Volume, Ino: o.Ino}}); tx.load(l.key(), l.Fields) && l.ID == o.Log && !l.Abandoned {
			tx.del(l.key())
		}
		return &Done{}, tx.err
	}
	for _, l := range syncLogs(tx) { // a log that passes may be listed for an earlier journal
		if l.ID != o.Log && (o.Ino != 0 || l.ID.Session() != tx.Session) {
			continue
		}
		if l.losePass(tx); l.Open() {
			l.Abandoned = true
			tx.store(l.key(), l.Fields)
		}
	}
	if o.Ino == 0 {
		return &Done{}, tx.err
	}
	if i, err := tx.file("meta.EndLog", o.Volume, o.Ino); err == nil {
		i.Attr.Version++ // the session may have cached this version without the log's bytes
		tx.putInode(o.Volume, i)
	}
	return &Done{}, tx.err
}

// ReplayLog commits the bytes of a sealed sync log, in one or more parts. Only the leader runs it.
// It returns Conflict if the session has meanwhile committed more of the log or passed it on, and
// OutOfRange as Commit does.
//
// The file keeps its version and its leases. Only the log's session can have seen that version, and
// it still has the bytes. So a session that was merely cut off goes on as if nothing had happened.
type ReplayLog struct {
	Log    honeyant.ChunkID
	Done   uint64 // as the metadata had it when the records were chosen
	Last   bool   // this part ends the log
	Commit Commit // may have no extents
	// Pass, if set, is applied instead of a part. The log then belongs to the journal that it
	// makes. The result is Stale if the log's file has lost its name.
	Pass []JournalRecord
	// Lost, if set, is recorded when this part ends the log. It is not encoded.
	Lost *record.Loss
}

// Code implements Op.
func (*ReplayLog) Code() Code { return CodeReplayLog }

func (*ReplayLog) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *ReplayLog) Fields(c *wire.Codec) {
	wire.Chunk(c, &o.Log)
	wire.Uint(c, &o.Done)
	c.Bool(&o.Last)
	wire.Slice(c, &o.Pass, MaxJournalRecords, journalRecord)
	o.Commit.Fields(c)
}

// keepReplayed is how long the metadata remembers a replay. An expired session extends that.
const keepReplayed = 15 * time.Minute

func (o *ReplayLog) eval(tx *Tx) (Reply, error) {
	const op = "meta.ReplayLog"
	v, ino := o.Commit.Volume, o.Commit.Ino
	l := SyncLog{File: lease.OpenFile{Volume: v, Ino: ino}}
	switch {
	case !tx.load(l.key(), l.Fields) || l.ID != o.Log:
		if slices.ContainsFunc(syncLogs(tx), func(l SyncLog) bool { return l.ID == o.Log && l.Open() }) {
			return nil, honeyant.E(op, honeyant.Conflict, record.InoString(ino), errors.New("its log has passed to another file"))
		}
		return &Done{}, tx.err
	case !l.Open():
		if l.Forgettable(tx.Now) && !errors.Is(errFenced(tx.base, l.ID.Session()), ErrExpired) {
			tx.del(l.key())
		}
		return &Done{}, tx.err
	case l.Done != o.Done:
		return nil, honeyant.E(op, honeyant.Conflict, record.InoString(ino), errors.New("its session has committed meanwhile"))
	case len(o.Pass) > 0:
		return &Done{}, l.replayPass(tx, o.Pass)
	}
	if err := o.write(tx, &l.SyncLog); err != nil {
		return nil, err
	}
	if o.Last {
		if l.Replayed = tx.Now; o.Lost != nil {
			tx.noteLoss(*o.Lost)
		}
	}
	tx.store(l.key(), l.Fields)
	return &Done{}, tx.err
}

// write commits the extents, except where the session has committed newer bytes or the file is
// gone.
func (o *ReplayLog) write(tx *Tx, l *record.SyncLog) error {
	commit := o.Commit
	commit.Extents, commit.replayed = nil, true
	for _, e := range o.Commit.Extents {
		if e.End() > l.Below {
			skip := uint32(max(e.Offset, l.Below) - e.Offset)
			e.Offset, e.ChunkOffset, e.Length = e.Offset+uint64(skip), e.ChunkOffset+skip, e.Length-skip
			commit.Extents = append(commit.Extents, e)
		}
	}
	i, err := tx.file("meta.ReplayLog", commit.Volume, commit.Ino)
	if err != nil || len(commit.Extents) == 0 {
		return tx.err
	}
	if l.After != record.StampOf(&i.Attr) { // else an earlier part has run
		l.Before = record.StampOf(&i.Attr)
	}
	if i.FloorVersion == 0 { // a pending cut would hide extents of its own version
		i.Attr.Version--
		tx.putInode(commit.Volume, i)
	}
	tx.Journal = true // the bytes are acknowledged, so too few copies must do
	reply, err := commit.eval(tx)
	if r, ok := reply.(*CommitReply); ok {
		l.After = record.StampOf(&r.Attr)
	}
	return err
}

// SyncLog is a sync log as the metadata lists it.
type SyncLog struct {
	record.SyncLog
	File lease.OpenFile

	// Set by Leader.SyncLogs.
	Due    bool // it must be replayed now
	Policy honeyant.Policy
	Writer honeyant.NodeID // 0 if its session has ended
}

func (l *SyncLog) key() []byte { return record.InoKey(record.TabSyncLog, l.File.Volume, l.File.Ino) }

// Forgettable reports whether the log was replayed so long ago that ReplayLog deletes its record.
func (l *SyncLog) Forgettable(now honeyant.Time) bool {
	return !l.Open() && now.Sec-l.Replayed.Sec > int64(keepReplayed/time.Second)
}

// syncLogs lists the sync logs of all volumes.
func syncLogs(tx *Tx) (all []SyncLog) {
	table := []byte{record.TabSyncLog}
	tx.scan(table, kv.PrefixEnd(table), func(k, value []byte) bool {
		l, err := decodeSyncLog(k, value)
		all = append(all, l)
		tx.fail(err)
		return err == nil
	})
	return all
}

func decodeSyncLog(key, value []byte) (l SyncLog, err error) {
	l.File = fileOfKey(key)
	if err := wire.Unmarshal(value, l.Fields); err != nil {
		return l, honeyant.E("meta.SyncLog", honeyant.Corrupt, record.KeyString(key), err)
	}
	return l, nil
}
