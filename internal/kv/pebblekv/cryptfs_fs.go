// This file encrypts the files that Pebble and the raft snapshots write. Each file has a
// header with a random IV. Files without one, from before encryption was turned on, are read as
// they are. The checksums of the layers above detect damage.

package pebblekv

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/diskkey"
)

// The header is magic, key ID and IV.
const (
	magic      = "HNYCRYP1"
	idAt       = 8
	ivAt       = 24
	headerSize = 40
)

// errOverwrite refuses what would use a position of the key stream twice.
var errOverwrite = errors.New("cannot overwrite an encrypted file")

// EncryptFS returns fs with encryption. With a nil key it returns fs itself.
func EncryptFS(fs vfs.FS, key *diskkey.Key) vfs.FS {
	if key == nil {
		return fs
	}
	return cryptFS{fs, key}
}

type cryptFS struct {
	vfs.FS
	key *diskkey.Key
}

func (c cryptFS) Unwrap() vfs.FS { return c.FS }

func (c cryptFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return c.begin(c.FS.Create(name, category))
}

// ReuseForWrite takes a new IV. The old content then reads as noise, which ends a log.
func (c cryptFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return c.begin(c.FS.ReuseForWrite(from, to, category))
}

// begin writes the header. The first sync of the content makes it durable.
func (c cryptFS) begin(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	id, iv := c.key.ID(), diskkey.NewIV()
	if _, err := f.Write(slices.Concat([]byte(magic), id[:], iv[:])); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &file{File: f, key: c.key, iv: iv}, nil
}

func (c cryptFS) OpenReadWrite(string, vfs.DiskWriteCategory, ...vfs.OpenOption) (vfs.File, error) {
	return nil, errOverwrite
}

func (c cryptFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	header := make([]byte, headerSize)
	n, err := f.ReadAt(header, 0)
	if err == nil || errors.Is(err, io.EOF) {
		if n < headerSize || string(header[:idAt]) != magic {
			return f, nil
		}
		err = c.key.Check(diskkey.ID(header[idAt:]))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), f.Close())
	}
	return &file{File: f, key: c.key, iv: diskkey.IV(header[ivAt:])}, nil
}

func (c cryptFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := c.FS.Stat(name)
	if err != nil || info.IsDir() || info.Size() < headerSize {
		return info, err
	}
	f, err := c.Open(name)
	if err != nil {
		return nil, err
	}
	info, err = f.Stat()
	return info, errors.Join(err, f.Close())
}

// file is an encrypted file. Its offsets do not count the header.
type file struct {
	vfs.File
	key *diskkey.Key
	iv  diskkey.IV
	pos int64  // of Read or Write
	buf []byte // for Write, whose callers may still need their bytes
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.pos)
	f.pos += int64(n)
	if n > 0 && err == io.EOF {
		err = nil
	}
	return n, err
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off+headerSize)
	f.key.XOR(p[:n], p[:n], f.iv, off)
	return n, err
}

func (f *file) Write(p []byte) (done int, err error) {
	for part := range slices.Chunk(p, 64<<10) {
		f.buf = slices.Grow(f.buf[:0], len(part))[:len(part)]
		f.key.XOR(f.buf, part, f.iv, f.pos)
		n, err := f.File.Write(f.buf)
		f.pos += int64(n)
		if done += n; err != nil {
			return done, err
		}
	}
	return done, nil
}

// WriteAt only takes the zeros that fill a log ahead of its writer. They are not encrypted, since
// that would put the bare key stream on the disk, and so they read as noise.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	if off < f.pos || slices.ContainsFunc(p, func(b byte) bool { return b != 0 }) {
		return 0, errOverwrite
	}
	return f.File.WriteAt(p, off+headerSize)
}

func (f *file) Preallocate(off, n int64) error { return f.File.Preallocate(off+headerSize, n) }
func (f *file) Prefetch(off, n int64) error    { return f.File.Prefetch(off+headerSize, n) }
func (f *file) SyncTo(n int64) (bool, error)   { return f.File.SyncTo(n + headerSize) }

func (f *file) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	if err != nil {
		return nil, err
	}
	return fileInfo{info}, nil
}

type fileInfo struct{ vfs.FileInfo }

func (i fileInfo) Size() int64 { return i.FileInfo.Size() - headerSize }
