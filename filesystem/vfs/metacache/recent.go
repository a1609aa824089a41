package metacache

import "github.com/honeyant/honeyant"

// maxRecent bounds a recentChanges.
const maxRecent = 1 << 15

// recentChanges has the generation of each inode's last change, without the collisions of the
// cache's slots. A grant has up to a thousand inodes, so grants that overlap would collide in most
// slots, and their files would be requested again one by one.
type recentChanges struct {
	by    map[honeyant.Ino]uint64
	after uint64 // by has all changes after this generation
}

// note forgets everything unless somebody may ask, so the table is empty most of the time.
func (r *recentChanges) note(inos []honeyant.Ino, gen uint64, isWanted bool) {
	if !isWanted || len(r.by)+len(inos) > maxRecent {
		*r = recentChanges{after: gen}
		return
	}
	if r.by == nil {
		r.by = map[honeyant.Ino]uint64{}
	}
	for _, ino := range inos {
		r.by[ino] = gen
	}
}

// rulesOut reports whether an inode is known not to have changed after a generation.
func (r *recentChanges) rulesOut(ino honeyant.Ino, since uint64) bool {
	return since >= r.after && r.by[ino] <= since
}
