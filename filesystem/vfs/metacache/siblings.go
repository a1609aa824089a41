package metacache

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// siblingPrefetcher detects a program that reads the starts of a directory's large files one after
// another, by name or in the order of the listing, as a photo viewer does.
type siblingPrefetcher struct {
	cache *cache

	mu        *syncx.SpinMutex // the State's lock; guards what follows
	dir, last honeyant.Ino
	orders    [2][]honeyant.Ino // the regular files of dir; nil until a second one is read
}

const (
	maxSiblings = 4096 // names of a directory; they are sorted under the lock
	maxSkipped  = 8    // small files for each large one
)

// FilesAfter notes that the start of a large file is being read. If the file before it was read
// last, it returns the cached extents of up to most files that follow.
func (sp *siblingPrefetcher) FilesAfter(ino honeyant.Ino, most int) (files []*meta.ExtentsReply) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	k, last := sp.cache.inodes[ino], sp.last
	if k == nil || ino == last {
		return nil
	}
	sp.last = ino
	if k.dir != sp.dir {
		sp.dir = k.dir
		sp.orders = [2][]honeyant.Ino{}
		return nil
	}
	if sp.orders[0] == nil {
		sp.sort()
	}
	for _, order := range sp.orders {
		if next := sp.largeAfter(order, last, 1+most); len(next) > 0 && next[0] == k {
			for _, k := range next[1:] {
				if k.contents != nil {
					files = append(files, k.contents.reply(&k.attr))
				}
			}
			break
		}
	}
	return files
}

// sort fills orders, if all names of the directory are cached.
func (sp *siblingPrefetcher) sort() {
	dir := sp.cache.inodes[sp.dir]
	if dir == nil || !dir.complete || len(dir.entries) > maxSiblings {
		return
	}
	byName := slices.Clone(dir.inOrder())
	slices.SortFunc(byName, func(a, b listedName) int { return cmp.Compare(a.name, b.name) })
	for i, names := range [][]listedName{byName, dir.inOrder()} {
		sp.orders[i] = make([]honeyant.Ino, 0, len(names))
		for _, l := range names {
			if e := dir.entries[l.name]; e.kind == honeyant.ModeFile {
				sp.orders[i] = append(sp.orders[i], e.ino)
			}
		}
	}
}

// largeAfter returns up to most files that follow ino and are known to be large.
func (sp *siblingPrefetcher) largeAfter(order []honeyant.Ino, ino honeyant.Ino, most int) (large []*cachedInode) {
	from := slices.Index(order, ino) + 1
	if from == 0 {
		return nil
	}
	for _, ino := range order[from:min(from+most*maxSkipped, len(order))] {
		if k := sp.cache.inodes[ino]; k != nil && k.attr.Size > meta.SmallFile && len(large) < most {
			large = append(large, k)
		}
	}
	return large
}
