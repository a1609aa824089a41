package s3

import (
	"cmp"
	"crypto/rand"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/rclone/gofakes3"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

const (
	windowBytes  = 8 << 20 // about 200,000 names of 16 bytes
	nameOverhead = 24      // a string's header, and rounding
	keptWindows  = 3       // of full size, or more smaller ones
	windowLife   = time.Minute
	largeScans   = 2 // at a time
	scanWait     = 20 * time.Second
	clockGrain   = 2 * time.Second // a change so soon after another may leave ctime as it is
)

// sorter gives the names of directories in the order of keys, in bounded memory. Directories have
// no order, so each page would have to read all names. Instead one scan keeps a window of the next
// names, from which the following pages are cut.
type sorter struct {
	id    string        // tells this sorter's tokens from those of other processes
	clock atomic.Uint64 // orders scans and the starts of listings
	size  int           // of a window
	large chan struct{}

	mu      sync.Mutex
	windows []*window // oldest first
}

func newSorter() *sorter {
	return &sorter{id: rand.Text()[:8], size: windowBytes, large: make(chan struct{}, largeScans)}
}

// window has the names of a directory that begin with prefix, from one name on. Those of
// directories end with a slash.
type window struct {
	dir, prefix, from string
	names             []string
	bytes             int
	end               string    // the first name that did not fit, "" if all did
	scanned           uint64    // by the sorter's clock
	changed           time.Time // the directory's ctime, zero if too recent to trust
}

// trim sorts the names and drops those beyond size.
func (w *window) trim(size int) {
	slices.Sort(w.names)
	for w.bytes > size {
		last := len(w.names) - 1
		w.end, w.bytes = w.names[last], w.bytes-len(w.names[last])-nameOverhead
		w.names = slices.Delete(w.names, last, last+1)
	}
	w.names = slices.Compact(w.names) // a name that is replaced during a scan may come twice
}

// page returns the next names from one on, and the name to go on with, "" at the end.
func (w *window) page(from string) (names []string, next string) {
	i, _ := slices.BinarySearch(w.names, from)
	names, next = w.names[i:], w.end
	if len(names) > maxPage {
		names, next = names[:maxPage], names[maxPage]
	}
	return slices.Clone(names), next // a slice would keep the whole window alive
}

// window returns one that has the name from. A kept one will do if it was read after the listing
// began, or the directory has not changed since.
func (s *sorter) window(l *listing, dir *object, name, prefix, from string) (*window, error) {
	w := &window{dir: l.bucket + "/" + name, prefix: prefix, from: from, changed: served.Changed(dir.info)}
	s.mu.Lock()
	for _, kept := range slices.Backward(s.windows) {
		covers := kept.dir == w.dir && kept.prefix == prefix && kept.from <= from && (kept.end == "" || from < kept.end)
		if covers && (kept.scanned > l.began || from != "" && kept.changed.Equal(w.changed)) {
			s.mu.Unlock()
			return kept, nil
		}
	}
	s.mu.Unlock()
	if time.Since(w.changed) < clockGrain {
		w.changed = time.Time{}
	}
	w.scanned = s.clock.Add(1)
	if err := s.scan(l, dir, name, w); err != nil {
		return nil, err
	}
	if len(w.names) > maxPage {
		s.keep(w)
	}
	return w, nil
}

func (s *sorter) scan(l *listing, dir *object, dirName string, w *window) error {
	// A directory that os.Root has opened would stat each entry.
	var fd int
	err := served.Call("open", dir.Name(), func() (err error) {
		fd, err = unix.Openat(int(dir.Fd()), ".", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), dir.Name())
	defer f.Close()
	for large := false; ; {
		entries, err := f.ReadDir(maxPage)
		if err == io.EOF {
			w.trim(s.size)
			return nil
		}
		if err := cmp.Or(err, l.Step()); err != nil {
			return err
		}
		for _, e := range entries {
			name := e.Name()
			if e.IsDir() {
				name += "/"
			}
			if access.Own(name) {
				l.root.RemoveStale(path.Join(dirName, name))
			} else if name >= w.from && (w.end == "" || name < w.end) && strings.HasPrefix(name, w.prefix) && utf8.ValidString(name) {
				w.names, w.bytes = append(w.names, name), w.bytes+len(name)+nameOverhead
			}
		}
		if w.bytes > s.size+s.size/2 {
			w.trim(s.size)
		}
		if !large && w.bytes > windowBytes/32 {
			select {
			case s.large <- struct{}{}:
				large = true
				defer func() { <-s.large }()
			case <-time.After(scanWait):
				return refuse(gofakes3.ErrSlowDown, "Other large directories are being listed; try again.")
			}
		}
	}
}

func (s *sorter) keep(w *window) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.windows = append(s.windows, w)
	total := 0
	for i, kept := range slices.Backward(s.windows) {
		if total += kept.bytes; total > keptWindows*s.size {
			s.windows = slices.Delete(s.windows, 0, i+1)
			break
		}
	}
	scanned := w.scanned // the timer must not keep w alive
	time.AfterFunc(windowLife, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.windows = slices.DeleteFunc(s.windows, func(w *window) bool { return w.scanned == scanned })
	})
}
