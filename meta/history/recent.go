package history

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// recent is what a View remembers of its records, which never change.
type recent struct {
	pages   map[uint64][]byte        // of members, by the first ID divided by pageIDs
	windows map[honeyant.Ino]*window // by the first inode number
	entries map[string][]byte        // the first that were listed, by original key
}

// window is a range of inodes. The files of a directory tend to have adjacent numbers, and one
// scan of them costs as much as a few single reads.
type window struct {
	reads  int
	inodes [][]byte // nil until it is scanned
}

const (
	windowInodes = 64
	singleReads  = 3 // in a window before it is scanned
	maxWindows   = 64
	maxPages     = 64
	maxEntries   = 256
)

// member reports whether an original number belongs to the view.
func (w *View) member(id uint64) (bool, error) {
	words := w.recent.pages[id/pageIDs]
	if words == nil {
		var err error
		if words, _, err = w.db.Get(PageKey(w.v, id, w.Base)); err != nil {
			return false, err
		}
		if w.recent.pages == nil || len(w.recent.pages) == maxPages {
			w.recent.pages = map[uint64][]byte{}
		}
		w.recent.pages[id/pageIDs] = words
	}
	return pageHas(words, id), nil
}

// original is Past.Get for the view.
func (w *View) original(key []byte) ([]byte, bool, error) {
	if value, ok := w.recent.entries[string(key)]; ok {
		return value, true, nil
	}
	return w.past().Get(key)
}

// walked is Past.Get for the inodes that a walk meets.
func (w *View) walked(ino honeyant.Ino) ([]byte, bool, error) {
	key := func(ino honeyant.Ino) []byte { return record.InoKey(record.TabInode, w.v, ino) }
	first := ino - ino%windowInodes
	near := w.recent.windows[first]
	if near == nil {
		if w.recent.windows == nil || len(w.recent.windows) == maxWindows {
			w.recent.windows = map[honeyant.Ino]*window{}
		}
		near = new(window)
		w.recent.windows[first] = near
	}
	if near.reads++; near.reads <= singleReads {
		return w.past().Get(key(ino))
	}
	if near.inodes == nil {
		inodes := make([][]byte, windowInodes)
		err := w.past().scan(key(first), key(first+windowInodes), 1, windowInodes+1, func(k, value []byte) bool {
			_, id, _ := Owner(k)
			inodes[id%windowInodes] = value
			return true
		})
		if err != nil {
			return nil, false, err
		}
		near.inodes = inodes
	}
	value := near.inodes[ino-first]
	return value, value != nil, nil
}

// listed remembers an entry of a listing, because a clone looks each of them up.
func (r *recent) listed(key, value []byte) {
	if key[0] != record.TabDentry || len(r.entries) == maxEntries {
		return
	}
	if r.entries == nil {
		r.entries = map[string][]byte{}
	}
	r.entries[string(key)] = value
}
