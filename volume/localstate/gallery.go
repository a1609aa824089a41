package localstate

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/spin"
	"github.com/honeyant/honeyant/meta"
)

// gallery follows a program that reads the starts of a directory's large files one after another,
// by name or in the order of the listing.
type gallery struct {
	cache *cache

	mu        *spin.Mutex // the State's lock; guards what follows
	dir, last honeyant.Ino
	orders    [2][]honeyant.Ino // the regular files of dir; nil until a second one is read
}

const (
	maxGallery = 4096 // names of a directory; they are sorted under the lock
	maxSkipped = 8    // small files for each large one
)

// FilesAfter notes that the start of a large file is being read. If the file before it was read
// last, it returns the cached extents of up to most files that follow.
func (g *gallery) FilesAfter(ino honeyant.Ino, most int) (files []*meta.ExtentsReply) {
	g.mu.Lock()
	defer g.mu.Unlock()
	k, last := g.cache.inodes[ino], g.last
	if k == nil || ino == last {
		return nil
	}
	if g.last = ino; k.dir != g.dir {
		g.dir, g.orders = k.dir, [2][]honeyant.Ino{}
		return nil
	}
	if g.orders[0] == nil {
		g.sort()
	}
	for _, order := range g.orders {
		if next := g.largeAfter(order, last, 1+most); len(next) > 0 && next[0] == k {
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
func (g *gallery) sort() {
	dir := g.cache.inodes[g.dir]
	if dir == nil || !dir.complete || len(dir.entries) > maxGallery {
		return
	}
	byName := slices.Clone(dir.inOrder())
	slices.SortFunc(byName, func(a, b listedName) int { return cmp.Compare(a.name, b.name) })
	for i, names := range [][]listedName{byName, dir.inOrder()} {
		g.orders[i] = make([]honeyant.Ino, 0, len(names))
		for _, l := range names {
			if e := dir.entries[l.name]; e.kind == honeyant.ModeFile {
				g.orders[i] = append(g.orders[i], e.ino)
			}
		}
	}
}

// largeAfter returns up to most files that follow ino and are known to be large.
func (g *gallery) largeAfter(order []honeyant.Ino, ino honeyant.Ino, most int) (large []*cachedInode) {
	from := slices.Index(order, ino) + 1
	if from == 0 {
		return nil
	}
	for _, ino := range order[from:min(from+most*maxSkipped, len(order))] {
		if k := g.cache.inodes[ino]; k != nil && k.attr.Size > meta.SmallFile && len(large) < most {
			large = append(large, k)
		}
	}
	return large
}
