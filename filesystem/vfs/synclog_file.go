package vfs

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// maxLogRecord bounds the written bytes of a record. More are cheaper to upload once.
const maxLogRecord = 256 << 10

// storedLog is a sync log on its stores.
type storedLog struct {
	id      honeyant.ChunkID
	session *session.Session
	stores  []honeyant.StoreID
	policy  honeyant.Policy
	series  rollbackSeries // the files that hand it on; zero if it belongs to one file
	stop    chan struct{}  // closed by end: it takes no more records
	end     func()

	appending syncx.Turn    // held during an append, so that waiting syncs share the next one
	checked   *honeyant.Map // the last map in which the stores fit; guarded by appending
}

// rollbackSeries is the rollback journals of one SQLite database.
type rollbackSeries struct {
	dir      honeyant.Ino
	database string
}

// logState says how far the leader is told that a file has a log. A new log goes from logUnlisted
// to logListed. One that was passed on starts at logPassed, and may skip any state but the last.
type logState uint8

const (
	logUnlisted logState = iota // no writeback names it, so it takes no record
	logPassed                   // its listing is queued, and records wait for the leader
	logAhead                    // its listing is in the journal, and records need not wait
	logCarried                  // a record has the pass, so fsync does not wait for the leader
	logListed                   // a writeback names it, or the leader has moved it to this file
)

// syncLog is one file's use of a storedLog. It is guarded by inode.mu.
type syncLog struct {
	*storedLog
	state logState

	seq          uint64      // of the last record
	used         int         // space of the records since the last writeback began
	length       int         // space of all records since the log last started again
	written      []fileRange // since the last record or writeback; incomplete if it overflows
	writtenBytes int64

	listing  *writeback     // set with logPassed
	listedAt uint64         // set with logAhead: the file's version after the listing
	pass     metacache.Pass // set with logAhead: for the first record to carry
}

// fileRange is the bytes of a file in [from, to).
type fileRange struct{ from, to int64 }

// syncHistory decides when a file gets a sync log. It is guarded by inode.mu.
type syncHistory struct {
	last   time.Time
	inRow  int
	needed int
}

func newSyncLog(s *session.Session, stores []honeyant.StoreID, policy honeyant.Policy, series rollbackSeries) *syncLog {
	l := &storedLog{id: s.NewChunk(), session: s, stores: stores, policy: policy, series: series, stop: make(chan struct{}), appending: syncx.New(1)}
	l.end = sync.OnceFunc(func() { close(l.stop) })
	s.Settle(l.id) // no commit lists it as a chunk
	return &syncLog{storedLog: l}
}

// overflows reports whether the writes since the last record are too much for the next.
func (l *syncLog) overflows() bool { return l.writtenBytes > maxLogRecord }

func (l *storedLog) ended() bool { return wait.Over(l.stop) }

// noteWrite records that n bytes at off have changed. l may be nil. in.mu is held.
func (l *syncLog) noteWrite(off int64, n int) {
	if l == nil || n == 0 {
		return
	}
	last := len(l.written) - 1
	switch l.writtenBytes += int64(n); {
	case l.overflows() || last >= maxRuns:
		l.writtenBytes = maxLogRecord + 1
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
func (l *syncLog) noteOverwrite(runs DirtyRuns, p []byte, off int64) {
	if l == nil {
		return
	}
	old := runs.From(off)
	n := min(len(old), len(p))
	for at := 0; at < n && !l.overflows(); at += compareBlock {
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
	case l.state == logUnlisted && !l.ended():
		m, l.state = meta.LogMark{ID: l.id, Stores: l.stores}, logListed
	case l.used > 0:
		m = meta.LogMark{ID: l.id, Done: l.seq}
	}
	l.used, l.written, l.writtenBytes = 0, l.written[:0], 0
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
