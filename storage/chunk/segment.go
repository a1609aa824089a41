package chunk

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/storage/disk"
)

// segment is a segment whose file is open.
type segment struct {
	*row
	file    disk.File
	seed    uint32 // of record CRCs, from the salt
	frames  *framePool
	codecs  *codecs
	key     *diskkey.Key
	refs    atomic.Int64 // one of the table and one per user; 0 closes the file
	lastUse atomic.Int64

	// Guarded by Store.mu.
	ahead    int64 // bytes reserved on disk beyond end
	places   int   // given out
	writers  int   // places not finished
	active   bool  // new places come from it
	retiring bool  // it is being sealed or unlinked
	erasing  int   // deletes in progress
	erased   int   // deletes begun since it was opened

	group syncGroup
}

// syncGroup is those who wait for the next sync of a segment.
type syncGroup struct {
	mu      sync.Mutex // guards the rest
	waiters []chan error
	running bool
	failed  error // of a write or sync; sticks
	dirty   int64 // bytes written since the last sync began
}

func segmentName(number uint64) string { return fmt.Sprintf("%012x.seg", number) }
func sidecarName(number uint64) string { return fmt.Sprintf("%012x.idx", number) }

// parseName reads what segmentName or sidecarName wrote.
func parseName(name, suffix string) (uint64, bool) {
	if len(name) != 12+len(suffix) || name[12:] != suffix {
		return 0, false
	}
	var number uint64
	for _, c := range name[:12] {
		switch {
		case c >= '0' && c <= '9':
			number = number<<4 | uint64(c-'0')
		case c >= 'a' && c <= 'f':
			number = number<<4 | uint64(c-'a'+10)
		default:
			return 0, false
		}
	}
	return number, number > 0 && number <= maxSegment
}

func (s *Store) newSegment(r *row, file disk.File) *segment {
	seg := &segment{row: r, seed: saltSeed(r.salt), file: file, frames: &s.frames, codecs: &s.codecs, key: s.options.Key}
	seg.refs.Store(1)
	return seg
}

// newNumber returns a segment number that was never used.
func (s *Store) newNumber() (uint64, error) {
	s.mu.Lock()
	number := s.next
	s.next++
	s.mu.Unlock()
	if number > maxSegment {
		return 0, honeyant.E("chunk.Store", honeyant.NoSpace, "", errors.New("segment numbers are used up"))
	}
	return number, s.changeIdentity("chunk.Store", func(id *identity) (bool, error) {
		if number < id.floor {
			return false, nil
		}
		id.floor = min(number+floorStep, maxSegment)
		return true, nil
	})
}

// createSegment makes a segment with room for size bytes, filled if wanted; on stable storage when
// it returns. blame tells an error that makes the store failing from one that leaves it as it was
// (a full disk, no file to be had).
func (s *Store) createSegment(h segmentHeader, size int64, fill bool) (seg *segment, blame bool, err error) {
	name := segmentName(h.number)
	f, err := s.fs.Create(name)
	if err != nil {
		return nil, diskDied(err), err
	}
	if err = s.reserveRoom(f, 0, size, fill); err == nil {
		_, err = f.WriteAt(h.encode(), 0)
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = s.fs.SyncDir()
	}
	if err != nil {
		blame = !errors.Is(err, honeyant.NoSpace)
		if left := errors.Join(f.Close(), s.fs.Remove(name)); left != nil {
			s.log.Warn("unused segment stays until the next start", "segment", name, "error", left)
		}
		return nil, blame, err
	}
	seg = s.newSegment(&row{number: h.number, salt: h.salt, end: sectorSize, packed: h.packed}, f)
	seg.ahead, seg.active = size-sectorSize, true
	return seg, false, nil
}

// reserveBlocks is Reserve where the file system can do it, and nothing elsewhere.
func (s *Store) reserveBlocks(f disk.File, off, n int64) error {
	if s.noReserve.Load() {
		return nil
	}
	err := f.Reserve(off, n)
	if errors.Is(err, honeyant.Unsupported) {
		s.noReserve.Store(true)
		s.log.Warn("the file system cannot reserve space: a full disk shows only while writing")
		return nil
	}
	return err
}

// release gives a hold on the file back; nil is fine. The error of closing a file that was synced
// or is gone says nothing.
func (seg *segment) release() {
	if seg != nil && seg.refs.Add(-1) == 0 {
		_ = seg.file.Close()
	}
}

// sync returns when everything written to the segment before the call is on stable
// storage. All who wait meanwhile share the next fdatasync [C1].
func (s *Store) sync(seg *segment) error {
	wait := make(chan error, 1)
	seg.group.mu.Lock()
	if seg.group.failed != nil {
		defer seg.group.mu.Unlock()
		return seg.group.failed
	}
	seg.group.waiters = append(seg.group.waiters, wait)
	run := !seg.group.running
	seg.group.running = true
	seg.group.mu.Unlock()
	if run {
		s.syncRound(seg)
	}
	return <-wait
}

// syncRound syncs for those that wait now. If others came meanwhile a goroutine goes on, so
// that nobody waits for more than its own round.
func (s *Store) syncRound(seg *segment) {
	seg.group.mu.Lock()
	batch, failed := seg.group.waiters, seg.group.failed
	seg.group.waiters, seg.group.dirty = nil, 0
	seg.group.mu.Unlock()
	if failed == nil {
		if err := seg.file.Sync(); err != nil {
			failed = s.fail(seg, err)
		}
	}
	for _, w := range batch {
		w <- failed
	}
	seg.group.mu.Lock()
	more := len(seg.group.waiters) > 0
	seg.group.running = more
	seg.group.mu.Unlock()
	if more {
		s.wg.Go(func() { s.syncRound(seg) })
	}
}

// fail records that I/O on the segment went wrong: it takes no more, the store is failing
// [C6]. It returns the error that callers are to get.
func (s *Store) fail(seg *segment, cause error) error {
	err := failed(segmentName(seg.number), cause)
	seg.group.mu.Lock()
	if seg.group.failed == nil {
		seg.group.failed = err
	}
	seg.group.mu.Unlock()
	s.mu.Lock()
	seg.broken = true
	for class, a := range s.active {
		if a == seg {
			s.active[class] = nil
			seg.active = false
		}
	}
	s.mu.Unlock()
	s.giveUp(err)
	return err
}

func failed(file string, cause error) error {
	return honeyant.E("chunk.Store", honeyant.Unavailable, file, fmt.Errorf("the store is failing: %w", cause))
}

// failFile is fail for another file than a segment.
func (s *Store) failFile(name string, cause error) error {
	err := failed(name, cause)
	s.giveUp(err)
	return err
}

// giveUp makes the store failing: it takes no more data.
func (s *Store) giveUp(err error) {
	s.mu.Lock()
	first := s.failing == nil
	if first {
		s.failing = err
	}
	s.mu.Unlock()
	if first {
		s.log.Error("store is failing", "error", err)
		if s.options.OnFailing != nil {
			s.options.OnFailing(err)
		}
	}
}

// diskDied tells errors of a disk from those of a full one or of a process with too many files.
func diskDied(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.ENXIO) || errors.Is(err, syscall.ENODEV)
}

// readFull reads len(p) bytes at off, fewer only at the end of the file, which is no error.
func readFull(r io.ReaderAt, p []byte, off int64) (int, error) {
	n, err := r.ReadAt(p, off)
	if err == io.EOF {
		err = nil
	}
	return n, err
}
