package volume

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/turn"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/dirty"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/session"
)

// maxLogRecord bounds the written bytes of a record. More are cheaper to upload once.
const maxLogRecord = 256 << 10

// syncLog is a file's sync log, as its writer knows it.
type syncLog struct {
	id      honeyant.ChunkID
	session *session.Session
	stores  []honeyant.StoreID
	policy  honeyant.Policy
	stop    chan struct{} // closed by end: it takes no more records
	end     func()
	passes  bool // from one journal to the next

	turn    turn.Turn     // held during an append, so that waiting syncs share the next one
	checked *honeyant.Map // the last map in which the stores fit; guarded by turn
	listing *writeback    // of a log that was passed on, until the leader has it; guarded by turn

	// Guarded by inode.mu.
	listed       bool        // a writeback has been started that tells the leader of it
	seq          uint64      // of the last record
	used         int         // space of the records since the last writeback began
	length       int         // space of all records since the log last started again
	written      []fileRange // since the last record or writeback
	writtenBytes int64
	overflow     bool // written is incomplete

	// Of a log that passes; guarded by inode.mu.
	listedAt  uint64 // the file's version after listing, if the first record need not wait for that
	confirmed bool   // the leader has moved it to this file
	spent     bool   // the file was deleted as a journal, and its bytes dropped

	pass    localstate.Pass // for the first record to carry
	carried bool            // that record is made, so fsync does not wait for the leader
}

// fileRange is the bytes of a file in [from, to).
type fileRange struct{ from, to int64 }

// syncHistory decides when a file gets a sync log. It is guarded by inode.mu.
type syncHistory struct {
	last   time.Time
	inRow  int
	needed int
}

func newSyncLog(s *session.Session, stores []honeyant.StoreID, policy honeyant.Policy) *syncLog {
	l := &syncLog{id: s.NewChunk(), session: s, stores: stores, policy: policy, stop: make(chan struct{}), turn: turn.New(1)}
	l.end = sync.OnceFunc(func() { close(l.stop) })
	s.Settle(l.id) // no commit lists it as a chunk
	return l
}

func (l *syncLog) ended() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

// noteWrite records that n bytes at off have changed. l may be nil. in.mu is held.
func (l *syncLog) noteWrite(off int64, n int) {
	if l == nil || n == 0 {
		return
	}
	last := len(l.written) - 1
	switch l.writtenBytes += int64(n); {
	case l.writtenBytes > maxLogRecord || last >= maxRuns:
		l.overflow = true
	case last >= 0 && l.written[last].to == off:
		l.written[last].to += int64(n)
	default:
		l.written = append(l.written, fileRange{off, off + int64(n)})
	}
}

// compareBlock is the unit in which an overwrite is compared.
const compareBlock = 512

// noteOverwrite records what p is about to change in the dirty run at off. A database writes a
// whole page again for a few new bytes. The others need no record: each dirty byte is in an earlier
// one that a replay applies too, or is noted for the next. l may be nil. in.mu is held.
func (l *syncLog) noteOverwrite(runs dirty.Runs, p []byte, off int64) {
	if l == nil {
		return
	}
	old := runs.From(off)
	n := min(len(old), len(p))
	for at := 0; at < n && !l.overflow; at += compareBlock {
		if end := min(at+compareBlock, n); !bytes.Equal(old[at:end], p[at:end]) {
			l.noteWrite(off+int64(at), end-at)
		}
	}
	if n > 0 && l.writtenBytes == 0 {
		l.noteWrite(off, 1) // the mtime has changed all the same
	}
}

// mark returns what the commit of all dirty bytes tells the leader, and starts afresh. l may be
// nil. in.mu is held.
func (l *syncLog) mark() (m meta.LogMark) {
	if l == nil {
		return m
	}
	switch {
	case !l.listed && !l.ended():
		m, l.listed = meta.LogMark{ID: l.id, Stores: l.stores}, true
	case l.used > 0:
		m = meta.LogMark{ID: l.id, Done: l.seq}
	}
	l.used, l.written, l.writtenBytes, l.overflow = 0, l.written[:0], 0, false
	return m
}

// logged reports whether fsync has acknowledged some of the dirty bytes. They must then be
// committed before any other change of the file. in.mu is held.
func (in *inode) logged() bool { return in.log != nil && in.log.used > 0 }

// allLogged reports whether an open log has all dirty bytes. in.mu is held.
func (in *inode) allLogged() bool {
	return in.logged() && !in.log.ended() && in.log.writtenBytes == 0
}

// endLog lets the file's sync log take no more records, and reports whether it has one.
func (in *inode) endLog() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.log != nil {
		in.log.end()
	}
	return in.log != nil
}

// loseLog is called when the dirty bytes are dropped. Those that fsync has acknowledged come back
// when the leader replays the log, so nothing cached about the file is true. in.mu is held.
func (in *inode) loseLog() {
	l := in.log
	if in.log = nil; l == nil {
		return
	}
	l.end()
	in.t.client.lostLogs.add(&meta.EndLog{Volume: in.t.o.Volume, Ino: in.ino, Log: l.id, Lost: true})
	in.t.state.Distrust(in.ino)
	in.logLost, in.known = true, false
	in.ext.Reset()
}

// awaitReplay returns when no replay can overwrite new writes. in.mu is held, and released during
// the wait.
func (in *inode) awaitReplay(ctx context.Context) error {
	if !in.logLost {
		return nil
	}
	in.mu.Unlock()
	_, err := in.t.getAttr(ctx, in.ino)
	in.mu.Lock()
	in.logLost = in.logLost && err != nil
	return err
}
