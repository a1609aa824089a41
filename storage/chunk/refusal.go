package chunk

// A disk can refuse writes without being broken or full: its inodes or a quota are used up, or the
// directory's permissions have changed. The store is not failing then, since the cause may pass,
// and its free bytes look fine. So it remembers a refused write until a test write of that size
// works. Other writes prove nothing: they may go to room that was reserved before.

import (
	"errors"

	"github.com/honeyant/honeyant"
)

// testTemp is the file of a test write. Open removes it.
const testTemp = "PROBE.tmp"

// noteRefusal remembers that the disk did not take size bytes, if err is not nil. It returns err.
func (s *Store) noteRefusal(size int64, err error) error {
	if err == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = max(s.refused, size, sectorSize)
	return err
}

// TestWrite returns why the disk refuses new data, or nil. It makes a file only if always is set,
// if the disk has refused a write since the last test that worked, and once after Open. A store
// that is full, failing or read-only returns nil: Usage tells of that.
func (s *Store) TestWrite(always bool) error {
	s.mu.RLock()
	size := s.refused
	s.mu.RUnlock()
	if size == 0 && !always || s.begin("chunk.TestWrite") != nil {
		return nil
	}
	defer s.wg.Done()
	size = max(size, sectorSize)
	err := s.writeTestFile(size)
	if errors.Is(err, honeyant.NoSpace) && s.unreserved() < size {
		err = nil
	}
	if err != nil {
		return s.noteRefusal(size, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused <= size {
		s.refused = 0
	}
	return nil
}

// unreserved returns the room that a new file could take. Usage also counts what is reserved ahead,
// which a full disk has given away already.
func (s *Store) unreserved() int64 {
	available := s.Usage().Available
	s.mu.RLock()
	defer s.mu.RUnlock()
	return available - s.spare
}

// writeTestFile takes the room of a new segment of size bytes, and removes the file again. It does
// not sync: a sync that fails makes the store failing anyway.
func (s *Store) writeTestFile(size int64) error {
	if err := ignoreMissing(s.fs.Remove(testTemp)); err != nil {
		return err
	}
	f, err := s.fs.Create(testTemp)
	if err != nil {
		return err
	}
	err = s.reserveRoom(f, 0, size, s.noReserve.Load() || s.copying)
	if err == nil {
		_, err = f.WriteAt(zeros[:sectorSize], 0)
	}
	return errors.Join(err, f.Close(), s.fs.Remove(testTemp))
}
