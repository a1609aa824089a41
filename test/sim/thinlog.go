package sim

import (
	"bytes"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// thinLogs keeps only a short run of the zeros that a new log is filled with, ahead of its records.
// Pebble's memory file system copies a whole file at each sync, and grows one byte by byte.
type thinLogs struct{ vfs.FS }

// Create implements vfs.FS.
func (fs thinLogs) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(name, c)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return file, err
	}
	return &thinLog{File: file}, nil
}

// Unwrap implements vfs.FS.
func (fs thinLogs) Unwrap() vfs.FS { return fs.FS }

type thinLog struct {
	vfs.File
	written int64 // the end of the records
	filled  int64 // the end of the zeros that were asked for
	size    int64 // of the file in memory
}

// zerosAhead is more than a block of the log, so that a reader meets a whole block of zeros.
var zerosAhead [40 << 10]byte

// WriteAt only notes zeros that lengthen the file.
func (l *thinLog) WriteAt(p []byte, at int64) (int, error) {
	if at < max(l.filled, l.size) || len(p) > len(zerosAhead) || !bytes.Equal(p, zerosAhead[:len(p)]) {
		l.size = max(l.size, at+int64(len(p)))
		return l.File.WriteAt(p, at)
	}
	l.filled = at + int64(len(p))
	return len(p), l.pad()
}

func (l *thinLog) Write(p []byte) (int, error) {
	n, err := l.File.Write(p)
	l.written += int64(n)
	l.size = max(l.size, l.written)
	if err != nil {
		return n, err
	}
	return n, l.pad()
}

func (l *thinLog) pad() error {
	end := min(l.filled, l.written+int64(len(zerosAhead)))
	if end <= l.size {
		return nil
	}
	_, err := l.File.WriteAt(zerosAhead[:end-l.size], l.size)
	l.size = end
	return err
}
