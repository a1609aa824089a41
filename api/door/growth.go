package door

import (
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/meta/record"
)

// A file that is both small and old is sent at once, and spared the question for its version.
const (
	smallFile = 64 << 10
	oldFile   = time.Minute
)

// versioned is a file's attributes, with a version that is no newer than they are.
type versioned struct {
	fs.FileInfo
	mark    string
	version uint64

	mu     sync.Mutex
	proven State // the latest that is known to have all the bytes of FileInfo
}

// State is a file's size, and its mtime in nanoseconds. Each write changes it.
type State struct{ Size, Mtime int64 }

// Stat is f.Stat, for a later OnlyGrown. Its result is of no use to os.SameFile.
func Stat(f *os.File) (fs.FileInfo, error) {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() <= smallFile && time.Since(info.ModTime()) > oldFile {
		return info, err
	}
	mark, version, ok := versionOf(f, record.XattrVersion)
	if !ok {
		return info, nil
	}
	info, err = f.Stat() // again: the file may have been overwritten before that version
	if err != nil {
		return nil, err
	}
	return &versioned{FileInfo: info, mark: mark, version: version, proven: State{info.Size(), info.ModTime().UnixNano()}}, nil
}

// OnlyGrown reports whether the colony can prove that f still has all the bytes that it had when
// Stat returned opened. now is the state that the caller has just seen. f must have stayed open.
func OnlyGrown(f *os.File, opened fs.FileInfo, now State) bool {
	v, ok := opened.(*versioned)
	if !ok {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if now == v.proven {
		return true
	}
	mark, since, ok := versionOf(f, record.XattrGrown)
	if !ok || mark != v.mark || since > v.version {
		return false
	}
	v.proven = now
	return true
}

// versionOf reads record.XattrVersion or record.XattrGrown. An error only means that there is no
// proof.
func versionOf(f *os.File, name string) (mark string, version uint64, ok bool) {
	value, err := get(f, name)
	if err != nil {
		return "", 0, false
	}
	mark, number, _ := strings.Cut(value, " ")
	version, err = strconv.ParseUint(number, 10, 64)
	return mark, version, err == nil
}
