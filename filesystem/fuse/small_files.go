package fuse

// A close without FLUSH saves a small file a request, but each write is then paced like a close,
// which cuts a large file into small chunks. A create tells no size, so the thread's last exclusive
// file stands for it. A wrong guess costs only time.

import (
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	smallFile      = 32 << 10 // no such file waits on an idle line
	smallFileLasts = 10 * time.Second
)

// smallFiles remembers that file for some threads. It is safe for concurrent use.
type smallFiles struct {
	mu   sync.Mutex
	last [64]lastFile
}

type lastFile struct {
	thread uint32
	ino    honeyant.Ino
	closed time.Time // when the thread last flushed a small one
}

// of returns a thread's place, which it may share with others. s.mu is held.
func (s *smallFiles) of(thread uint32) *lastFile { return &s.last[thread%uint32(len(s.last))] }

// created notes an exclusive create, and reports whether the file will probably be small.
func (s *smallFiles) created(thread uint32, ino honeyant.Ino) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.of(thread)
	if last.thread != thread || thread == 0 {
		*last = lastFile{thread: thread}
	}
	last.ino = ino
	return time.Since(last.closed) < smallFileLasts
}

// wrote notes a write that ends at an offset.
func (s *smallFiles) wrote(thread uint32, ino honeyant.Ino, end uint64) {
	if end <= smallFile {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.of(thread); last.ino == ino {
		*last = lastFile{}
	}
}

func (s *smallFiles) flushed(thread uint32, ino honeyant.Ino) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.of(thread); last.ino == ino {
		last.closed = time.Now()
	}
}
