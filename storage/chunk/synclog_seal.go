package chunk

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
)

// sealedLog is what a store remembers of a log that takes no more records.
type sealedLog struct {
	witnessed bool   // this process has taken all its records
	last      uint64 // of those
	yielded   bool   // its replayRoom is free
}

// Seal makes a log refuse further records, and returns those that it has, which count from first.
// They end before a damaged one: see Check. Kind NotExist: there is no such log.
func (ls *SyncLogs) Seal(id honeyant.ChunkID) (first uint64, records [][]byte, err error) {
	err = ls.inspect(id, func(_ *logFile, r logChain, _ sealedLog) error {
		if records = r.records; len(records) > 0 {
			first = r.last + 1 - uint64(len(records))
		}
		return nil
	})
	return first, records, err
}

// Check seals a log, and returns the number of its last record if this copy has all acknowledged
// ones after record done, which the writer has committed. Kinds: Corrupt (the copy is damaged or
// rolled back), Stale (it ends just before done, which may have been on its way), NotExist.
func (ls *SyncLogs) Check(id honeyant.ChunkID, done uint64) (last uint64, err error) {
	bad := func(kind honeyant.Kind, format string, args ...any) error {
		return honeyant.E("chunk.CheckLog", kind, id.String(), fmt.Errorf(format, args...))
	}
	err = ls.inspect(id, func(f *logFile, r logChain, known sealedLog) error {
		last = r.last
		reached := known.last
		if !known.witnessed {
			reached = f.reached(r)
		}
		switch {
		case reached > max(r.last, done):
			return bad(honeyant.Corrupt, "it had record %d, but can be read only up to %d", reached, r.last)
		case known.witnessed:
			return nil
		// Without a sound cell or record, only the store tells which format it was.
		case (f.cells || reached == 0 && ls.s.upgraded.Load()) && f.damagedAfter(r):
			return bad(honeyant.Corrupt, "it is damaged after record %d", r.last)
		case reached+1 == done:
			return bad(honeyant.Stale, "it ends just before record %d", done)
		case reached < done:
			return bad(honeyant.Corrupt, "it ends with record %d, but %d is committed", reached, done)
		}
		return nil
	})
	return last, err
}

// inspect seals a log, and passes its content to look.
func (ls *SyncLogs) inspect(id honeyant.ChunkID, look func(*logFile, logChain, sealedLog) error) error {
	if !ls.s.enter() {
		return errClosed("chunk.SealLog")
	}
	defer ls.s.wg.Done()
	l := ls.lock(id)
	defer l.turn.Give()
	if err := ls.seal(id, l); err != nil {
		return err
	}
	ls.reading <- struct{}{}
	defer ls.reading.Give()
	content, err := ls.read(id)
	if err != nil {
		return err
	}
	ls.mu.Lock()
	known := ls.sealed[id]
	ls.sealed[id] = known // for yield
	ls.mu.Unlock()
	f := parseLog(id, content)
	r, err := f.chain(ls.s.options.Key.Open)
	if err != nil {
		return err
	}
	return look(f, r, known)
}

func (ls *SyncLogs) read(id honeyant.ChunkID) ([]byte, error) {
	f, err := ls.s.fs.Open(logName(id))
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	content := make([]byte, min(size, maxLogFile))
	n, err := readFull(f, content, 0)
	return content[:n], errors.Join(err, f.Close())
}

const (
	// ReplayCounters is the lowest counter in the ID of a chunk that replays a sync log. A store
	// with a sealed log takes such a chunk even if it is full: its bytes are acknowledged.
	ReplayCounters = 1 << 47
	// replayRoom is reserved behind each log for that chunk, in case the disk fills.
	replayRoom = MaxLogSize + 512<<10
)

// yield reports whether a full store must take a chunk. If so, it frees one log's replayRoom.
func (ls *SyncLogs) yield(chunk honeyant.ChunkID) (must bool) {
	if chunk.Counter() < ReplayCounters || chunk.IsBackup() {
		return false
	}
	var giver honeyant.ChunkID
	ls.mu.Lock()
	must = len(ls.sealed) > 0
	for id, l := range ls.sealed {
		if !l.yielded {
			giver, l.yielded = id, true
			ls.sealed[id] = l
			break
		}
	}
	ls.mu.Unlock()
	if !giver.IsZero() {
		if err := ls.freeRoom(giver); err != nil && !errors.Is(err, honeyant.NotExist) {
			ls.s.log.Warn("the room behind a sync log was not freed", "log", giver, "error", err)
		}
	}
	return must
}

func (ls *SyncLogs) freeRoom(id honeyant.ChunkID) error {
	f, err := ls.s.fs.Open(logName(id))
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		err = f.Truncate(size)
	}
	if err == nil {
		err = f.Sync() // a journalling file system hands the blocks out only after that
	}
	return errors.Join(err, f.Close())
}
