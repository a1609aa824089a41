package chunk

import (
	"errors"

	"github.com/honeyant/honeyant"
)

// On a file system that copies on write (btrfs) an extent stays as long as any part of it is in
// use, and also a write into what is there takes new room. So three things are otherwise there:
// nothing is reserved or filled ahead, since all records in it would be one extent; a dead mark is
// written together with the header before it, so that both leave the extent of the body; and a file
// holds the room that dead marks take on a full disk.

const (
	ballastName  = "BALLAST"
	ballastBytes = 4 << 20
)

// openCopying finds out what the file system does.
func (s *Store) openCopying() {
	fs, ok := s.fs.(interface{ CopiesOnWrite() bool })
	if s.copying = ok && fs.CopiesOnWrite(); s.copying {
		s.noReserve.Store(true)
		s.keepBallast()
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

// markCopied writes the state of the record at a sector, with the header as it is.
func (s *Store) markCopied(seg *segment, sector uint32, state []byte) error {
	at := int64(sector) * sectorSize
	both := make([]byte, sectorSize, metaSize)
	if n, err := readFull(seg.file, both, at); err != nil || n < sectorSize {
		both, at = both[:0], at+sectorSize // what cannot be read is not made worse
	}
	both = append(both, state...)
	_, err := seg.file.WriteAt(both, at)
	if errors.Is(err, honeyant.NoSpace) && s.dropBallast() {
		_, err = seg.file.WriteAt(both, at)
	}
	if err != nil {
		return s.writeError(seg, err)
	}
	return s.sync(seg)
}
