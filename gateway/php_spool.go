package gateway

// This file buffers bytes in an unnamed temporary file, so that a slow visitor holds no FPM worker.
// Whatever does not fit is streamed.

import (
	"cmp"
	"io"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	spoolEach  = 64 << 20
	spoolAll   = 256 << 20
	spoolPiece = 32 << 10
	// spoolFree must be free on the disk, which may also hold the colony's metadata.
	spoolFree = 2 * spoolAll
)

// spooled counts the bytes in all those files.
var spooled atomic.Int64

// spool is one of them. Its zero value has no file yet.
type spool struct {
	most, mostOfAll int64

	file *os.File
	size int64
}

// add appends a piece, or reports that there is no room for it.
func (s *spool) add(piece []byte) bool {
	n := int64(len(piece))
	if s.size+n > s.most || spooled.Load()+n > s.mostOfAll || s.file == nil && !s.open() {
		return false
	}
	_, err := s.file.WriteAt(piece, s.size)
	if err != nil {
		return false
	}
	s.size += n
	spooled.Add(n)
	return true
}

// open avoids /tmp, which is often memory.
func (s *spool) open() bool {
	dir := cmp.Or(os.Getenv("TMPDIR"), "/var/tmp")
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil || disk.Bavail*uint64(disk.Bsize) < spoolFree {
		return false
	}
	f, err := os.CreateTemp(dir, "honeyant-body-")
	if err != nil {
		return false
	}
	os.Remove(f.Name()) // or the system's cleaner does
	s.file = f
	return true
}

func (s *spool) reader() io.Reader { return io.NewSectionReader(s.file, 0, s.size) }

// empty gives the room back.
func (s *spool) empty() {
	if s.file != nil {
		s.file.Close()
	}
	spooled.Add(-s.size)
	s.file, s.size = nil, 0
}
