package chunk

import (
	"errors"

	"github.com/honeyant/honeyant"
)

// On a file system that copies on write (btrfs) an extent stays as long as any part of it is in
// use, and also a write into what is there takes new room. So three things are otherwise there:
// no segment is reserved or filled ahead, since all records in it would be one extent; a dead mark
// is written together with the header before it, so that both leave the extent of the body; and a
// file holds the room that dead marks take on a full disk.

const (
	ballastName  = "BALLAST"
	ballastBytes = 4 << 20
)

// openCopying finds out what the file system does.
func (l *loader) openCopying() {
	fs, ok := l.fs.(interface{ CopiesOnWrite() bool })
	if l.copying = ok && fs.CopiesOnWrite(); l.copying {
		l.noReserve.Store(true)
		l.keepBallast()
	}
}

// keepBallast makes the file that deletes can do without, unless it is there or the disk is full.
func (s *Store) keepBallast() {
	f, err := s.fs.Create(ballastName)
	if errors.Is(err, honeyant.Exist) {
		return
	}
	if err == nil {
		if err = f.Reserve(0, ballastBytes); err == nil {
			err = f.Sync()
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		s.log.Warn("no room kept for deleting on a full disk", "error", err)
		_ = s.fs.Remove(ballastName) // the next start tries again
	}
}

// renewBallast makes the file again after it was needed, once a delete has freed something.
func (s *Store) renewBallast() {
	if s.copying && s.unballasted.CompareAndSwap(true, false) {
		s.keepBallast()
	}
}

// dropBallast gives the file's room free and reports whether there was any.
func (s *Store) dropBallast() bool {
	s.unballasted.Store(true)
	return s.fs.Remove(ballastName) == nil && s.fs.SyncDir() == nil
}

// withHeader puts the header as it is before a state that is to be written at off.
func (seg *segment) withHeader(state []byte, off int64) ([]byte, int64) {
	header := make([]byte, sectorSize, metaSize)
	if n, err := readFull(seg.file, header, off-sectorSize); err != nil || n < sectorSize {
		return state, off // what cannot be read is not made worse
	}
	return append(header, state...), off - sectorSize
}
