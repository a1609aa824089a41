// This file loads and caches .htaccess files. A cached one is used only while a fresh stat matches,
// so a denial holds as soon as it is written.

package htaccess

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	maxFile = 512 << 10
	// A weight is about the memory of parsed files. maxWeight bounds it for those of one path, and
	// maxCached for all.
	maxWeight, maxCached = 4 << 20, 16 << 20
	// largeFile is the size from which files are parsed one at a time.
	largeFile = 16 << 10
	// settled is the age from which a further write changes a file's mtime, however coarse that is.
	settled = 2 * time.Second
)

var errLarge = errors.New("it has too many lines or patterns, with the files above it; shorten them")

type parsed struct {
	info       fs.FileInfo
	text       string
	sure       bool // that the same info means the same text
	directives []*directive
	weight     int
	err        error
}

var cache struct {
	sync.Mutex
	files  map[string]parsed
	weight int
}

var parsingLarge sync.Mutex

func isMissing(err error) bool {
	missing := []error{syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.ENAMETOOLONG}
	for _, kind := range missing {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// load returns no directives for a missing file. It follows a symlink wherever that leads, since
// Debian's packages keep such files in /etc.
func load(path string) parsed {
	info, err := os.Stat(path)
	switch {
	case isMissing(err):
		return parsed{}
	case err != nil:
		return parsed{err: err}
	case !info.Mode().IsRegular() || info.Size() == 0:
		return parsed{}
	case info.Size() > maxFile:
		return parsed{err: fmt.Errorf("%s is larger than %d KiB; shorten it", path, maxFile>>10)}
	}
	p := recall(path)
	if p.sure && os.SameFile(p.info, info) && p.info.Size() == info.Size() && p.info.ModTime().Equal(info.ModTime()) {
		return p
	}
	sure := time.Since(info.ModTime()) > settled
	text, err := read(path, info.Size())
	if err != nil {
		return parsed{err: err}
	}
	if len(text) > largeFile {
		parsingLarge.Lock()
		defer parsingLarge.Unlock()
		p = recall(path)
	}
	if text != p.text {
		p = parse(path, text)
	}
	p.info, p.sure = info, sure
	remember(path, p)
	return p
}

func read(path string, size int64) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have taken its name
	if err != nil {
		return "", err
	}
	defer f.Close()
	text := make([]byte, size)
	n, err := f.ReadAt(text, 0) // it fails for a pipe
	if err == io.EOF {
		err = nil
	}
	return string(text[:n]), err
}

func recall(path string) parsed {
	cache.Lock()
	defer cache.Unlock()
	return cache.files[path]
}

// remember makes room by forgetting the heaviest files, so that one site keeps no other's out.
func remember(path string, p parsed) {
	cache.Lock()
	defer cache.Unlock()
	if cache.files == nil {
		cache.files = map[string]parsed{}
	}
	cache.weight += p.weight - cache.files[path].weight
	cache.files[path] = p
	if cache.weight <= maxCached {
		return
	}
	heavier := func(a, b string) int { return cache.files[b].weight - cache.files[a].weight }
	for _, other := range slices.SortedFunc(maps.Keys(cache.files), heavier) {
		if cache.weight <= maxCached/2 {
			break
		}
		cache.weight -= cache.files[other].weight
		delete(cache.files, other)
	}
}
