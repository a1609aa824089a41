package chunk

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/storage/disk"
)

// Limits of sync logs (doc/format/synclog.md).
const (
	// MaxLogSize is the most bytes of one log, by LogSpace.
	MaxLogSize = honeyant.ChunkSize
	// maxLogs bounds the logs that take records.
	maxLogs = 64
	// logReserve is the free space, beyond that for its logs, below which a store starts none.
	logReserve = 8 * MaxLogSize

	logSuffix = ".sync"
)

// logZeros extend a log ahead of its records. Each step doubles it, from leastLogFill on.
var logZeros [1 << 20]byte

const leastLogFill = 128 << 10

// SyncLogs are a store's sync logs: files of numbered records, each synced before it is
// acknowledged. A log takes records from Create until Seal, an error, or the store's Close, and
// never again. Safe for concurrent use.
type SyncLogs struct {
	s       *Store
	reading syncx.Turn // bounds the memory of Seal when a writer of many logs dies

	mu     sync.Mutex // guards the maps
	open   map[honeyant.ChunkID]*syncLog
	sealed map[honeyant.ChunkID]sealedLog // until Remove
}

// syncLog is a log that takes records.
type syncLog struct {
	turn   syncx.Turn // held across I/O; guards what follows
	file   disk.File  // nil once it is sealed
	cells  bool
	last   uint64
	space  int // of its records, by LogSpace
	end    int // of them in the file
	filled int // the file's size
	buf    []byte
}

// SyncLogs returns the store's sync logs.
func (s *Store) SyncLogs() *SyncLogs { return &s.logs }

func logName(id honeyant.ChunkID) string { return id.String() + logSuffix }

// Create starts an empty log. Kinds: Exist, NoSpace, Unavailable.
func (ls *SyncLogs) Create(id honeyant.ChunkID) error {
	const op = "chunk.CreateLog"
	if err := ls.s.begin(op); err != nil {
		return err
	}
	defer ls.s.wg.Done()
	ls.mu.Lock()
	open := int64(len(ls.open))
	ls.mu.Unlock()
	if open >= maxLogs || ls.s.Usage().Available < logReserve+open*MaxLogSize {
		return honeyant.E(op, honeyant.NoSpace, id.String(), nil)
	}
	if ls.s.options.Key != nil {
		if err := ls.s.bindKey(op); err != nil {
			return err
		}
	}
	f, err := ls.s.fs.Create(logName(id))
	if err != nil {
		return ls.s.noteRefusal(0, err)
	}
	if err = f.Reserve(maxLogFile, replayRoom); errors.Is(err, honeyant.Unsupported) {
		err = nil
	}
	if err := errors.Join(err, ls.s.fs.SyncDir()); err != nil {
		return errors.Join(err, f.Close())
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.open[id] = &syncLog{turn: syncx.New(1), file: f, cells: ls.s.upgraded.Load()}
	return nil
}

// Append adds record seq, and returns when it is on stable storage. Records count from 1; the last
// one may be repeated. With restart, it replaces all earlier ones. Kind Stale: the log is sealed.
func (ls *SyncLogs) Append(id honeyant.ChunkID, seq uint64, restart bool, record []byte) error {
	const op = "chunk.AppendLog"
	if err := ls.s.begin(op); err != nil {
		return err
	}
	defer ls.s.wg.Done()
	l := ls.lock(id)
	defer l.turn.Give()
	if l.file == nil {
		return honeyant.E(op, honeyant.Stale, id.String(), errors.New("the log is sealed"))
	}
	if seq == l.last {
		return nil
	}
	at, space := l.end, l.space
	if restart {
		at, space = 0, 0
	}
	if seq != l.last+1 || space+LogSpace(len(record)) > MaxLogSize {
		return honeyant.E(op, honeyant.Invalid, id.String(), fmt.Errorf("record %d at byte %d, after record %d", seq, at, l.last))
	}
	body, size := ls.s.options.Key.Seal(record), LogSpace(len(record))
	if l.cells {
		size = cellSpace(len(body))
	}
	if err := l.write(id, seq, at, size, body); err != nil {
		return errors.Join(ls.s.noteRefusal(int64(size), err), ls.seal(id, l)) // a failed sync is never retried (rule 9)
	}
	l.last, l.end, l.space = seq, at+size, space+LogSpace(len(record))
	return nil
}

func (l *syncLog) write(id honeyant.ChunkID, seq uint64, at, size int, body []byte) error {
	b := l.buf
	if cap(b) < size {
		b = make([]byte, size)
	}
	if b = b[:size]; size <= honeyant.FrameSize {
		l.buf = b
	}
	if encodeRecord(b, id, seq, body); l.cells {
		spread(b, id, seq, at)
	}
	if _, err := l.file.WriteAt(b, int64(at)); err != nil {
		return err
	}
	if end := at + size; end > l.filled {
		// Later records then overwrite blocks, which needs no journal (decision 0022).
		l.filled = min(end+min(max(end, leastLogFill), len(logZeros)), max(end, MaxLogSize))
		if _, err := l.file.WriteAt(logZeros[:l.filled-end], int64(end)); err != nil {
			return err
		}
	}
	return l.file.Sync()
}

// lock returns a log with its turn held. One that takes no records has no file.
func (ls *SyncLogs) lock(id honeyant.ChunkID) *syncLog {
	ls.mu.Lock()
	l := ls.open[id]
	ls.mu.Unlock()
	if l == nil {
		l = &syncLog{turn: syncx.New(1)}
	}
	l.turn <- struct{}{}
	return l
}

// seal ends a log's writing. l.turn is held.
func (ls *SyncLogs) seal(id honeyant.ChunkID, l *syncLog) error {
	f := l.file
	if l.file = nil; f == nil {
		return nil
	}
	ls.mu.Lock()
	delete(ls.open, id)
	ls.sealed[id] = sealedLog{witnessed: true, last: l.last}
	ls.mu.Unlock()
	return f.Close()
}

// Remove deletes a log. A missing one is no error.
func (ls *SyncLogs) Remove(id honeyant.ChunkID) error {
	if !ls.s.enter() {
		return errClosed("chunk.RemoveLog")
	}
	defer ls.s.wg.Done()
	l := ls.lock(id)
	defer l.turn.Give()
	closed := ls.seal(id, l)
	defer func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		delete(ls.sealed, id)
	}()
	if err := ls.s.fs.Remove(logName(id)); !errors.Is(err, honeyant.NotExist) {
		return errors.Join(closed, err)
	}
	return closed
}

// List returns the IDs of all logs.
func (ls *SyncLogs) List() (ids []honeyant.ChunkID, err error) {
	names, err := ls.s.fs.List()
	for _, name := range names {
		if text, isLog := strings.CutSuffix(name, logSuffix); isLog {
			if id, err := honeyant.ParseChunkID(text); err == nil {
				ids = append(ids, id)
			}
		}
	}
	return ids, err
}

// close seals all logs. No call is in progress.
func (ls *SyncLogs) close() (err error) {
	for id, l := range ls.open {
		err = errors.Join(err, ls.seal(id, l))
	}
	return err
}
