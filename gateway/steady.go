package gateway

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/served"
)

// steadyFiles shows one request one version of each local file. The file server opens a name once
// for its ETag and again for its bytes, so both get the same descriptor. This rules out sendfile,
// whose pages can change while they wait in the socket.
type steadyFiles struct {
	fs.FS
	open   map[string]version
	failed atomic.Bool // a read; the file server does not tell
	fault  error       // of an open, for which the file server would blame the visitor
}

type version struct {
	file *os.File
	info fs.FileInfo
}

// Open implements fs.FS.
func (s *steadyFiles) Open(name string) (fs.File, error) {
	v, ok := s.open[name]
	if !ok {
		f, err := s.FS.Open(name)
		if isServersFault(err) {
			s.fault = err
		}
		if v.file, ok = f.(*os.File); !ok {
			return f, err
		}
		if v.info, err = door.Stat(v.file); err != nil || !v.info.Mode().IsRegular() {
			return f, nil
		}
		if s.open == nil {
			s.open = map[string]version{}
		}
		s.open[name] = v
	}
	return steadyFile{io.NewSectionReader(served.Steady(v.file, v.info), 0, v.info.Size()), v.info, &s.failed}, nil
}

// isServersFault reports whether an error of the system has nothing to do with the name.
func isServersFault(err error) bool {
	ofNames := []syscall.Errno{syscall.ENOENT, syscall.ENOTDIR, syscall.EACCES, syscall.EPERM, syscall.EINVAL, syscall.ENAMETOOLONG, syscall.EILSEQ, syscall.ELOOP, syscall.ENXIO}
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && !slices.Contains(ofNames, errno)
}

// Stat keeps no descriptor for the entries of a list beyond the first few.
func (s *steadyFiles) Stat(name string) (fs.FileInfo, error) {
	const maxOpen = 16 // a file, index files and precompressed copies
	if _, ok := s.open[name]; !ok && len(s.open) >= maxOpen {
		return fs.Stat(s.FS, name)
	}
	f, err := s.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}

func (s *steadyFiles) close() {
	for _, v := range s.open {
		v.file.Close()
	}
}

type steadyFile struct {
	io.ReadSeeker
	info   fs.FileInfo
	failed *atomic.Bool
}

func (f steadyFile) Stat() (fs.FileInfo, error) { return f.info, nil }
func (f steadyFile) Close() error               { return nil }

func (f steadyFile) Read(p []byte) (int, error) {
	n, err := f.ReadSeeker.Read(p)
	if err != nil && err != io.EOF {
		f.failed.Store(true)
	}
	return n, err
}
