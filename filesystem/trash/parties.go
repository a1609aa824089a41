package trash

// This file shares the trash's space fairly, so that one user's deletions do not push out everybody
// else's. Whoever holds the most loses entries first, unless writers have waited too long.

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// A party is who an entry counts for. The drive's users have one user ID, so the place decides too.
type party struct {
	quota honeyant.QuotaID // the innermost; with it, nothing else is set
	dir   honeyant.Ino     // the innermost that is closed to others, or the top of an owned tree
	uid   uint32
}

// holding is what a party has in the trash.
type holding struct {
	party
	bytes int64
	until sieve // as spared.until
}

// home is a directory, and the party of its entries but for the user.
type home struct {
	party
	ino  honeyant.Ino // 0: it is gone
	tree honeyant.TreeID
}

// census counts the parties' bytes during a shortage.
type census struct {
	counted sieve
	parties map[party]*holding
	homes   map[string]home // by path
	paths   int             // the bytes of those
}

const (
	// censusBatches and stepParties bound the work of one step.
	censusBatches = 16
	stepParties   = 8
	// Beyond maxParties, the others count as one.
	maxParties = 10_000
)

// homeOf goes by the directories that have the path now. One that cannot be read counts as gone.
func (j *tender) homeOf(dir string) home {
	c := &j.spared.census
	if dir == "/" || dir == "." {
		return home{ino: honeyant.RootIno}
	}
	if h, known := c.homes[dir]; known {
		return h
	}
	above := j.homeOf(path.Dir(dir))
	h := home{party: above.party}
	if i := j.child(above.ino, path.Base(dir)); i != nil {
		h.ino, h.tree = i.Attr.Ino, i.Attr.Tree
		if i.QuotaRoot {
			h.party = party{quota: i.Attr.Quota}
		} else if h.quota == 0 && above.tree == 0 && (i.Attr.Mode&0o077 == 0 || h.tree != 0) {
			h.dir = h.ino
		}
	}
	if c.homes == nil || c.paths > batchPaths {
		c.homes, c.paths = map[string]home{}, 0
	}
	c.homes[dir] = h
	c.paths += len(dir) + entryBytes
	return h
}

// child returns the inode of a live name, or nil.
func (b Bin) child(dir honeyant.Ino, name string) *record.Inode {
	var entry record.Dentry
	var failed error
	i := new(record.Inode)
	if dir == 0 || !b.load(record.DentryKey(b.Volume, dir, name), entry.Fields, &failed) ||
		!b.load(record.InoKey(record.TabInode, b.Volume, entry.Ino), i.Fields, &failed) {
		return nil
	}
	return i
}

func (j *tender) holdingOf(it *item) *holding {
	parties := j.spared.census.parties
	who := j.homeOf(path.Dir(it.path)).party
	if who.quota == 0 {
		who.uid = it.uid
	}
	if parties[who] == nil && len(parties) >= maxParties {
		who = party{}
	}
	if parties[who] == nil {
		before := min(it.id-1, j.spared.census.counted[deletion])
		parties[who] = &holding{party: who, until: sieve{before, before, before}}
	}
	return parties[who]
}

// count brings the census up to date, unless more is set.
func (j *tender) count() (more bool, err error) {
	for range censusBatches {
		more, err = j.sift(&j.spared.census.counted, deletion, true, func(c *candidate) (bool, error) {
			j.holdingOf(&c.item).bytes += int64(c.used.Bytes)
			return false, nil
		})
		if !more || err != nil {
			break
		}
	}
	return more, err
}

// countedOf returns what an entry has added to its party's bytes.
func (c *census) countedOf(entry *candidate) int64 {
	if entry.id > c.counted[deletion] {
		return 0
	}
	return int64(entry.used.Bytes)
}

// A levy is what one party must give up, or all of them together if from is nil.
type levy struct {
	from  *holding
	bytes int64
}

// levies divides a shortage among the parties. more is set while they are being counted.
func (j *tender) levies(short shortage) (list []levy, more bool, err error) {
	waited := func(d time.Duration) bool { return short.urgent > 0 && time.Since(j.urgent.since) >= d }
	everybody := []levy{{bytes: short.bytes}}
	if short.most != deletion || waited(freePatience) {
		return everybody, false, nil
	}
	more, err = j.count()
	switch {
	case more && waited(searchPatience):
		return everybody, true, nil
	case more || err != nil:
		return nil, more, err
	}
	largest := slices.SortedFunc(maps.Values(j.spared.census.parties), func(a, b *holding) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.quota, b.quota), cmp.Compare(a.dir, b.dir), cmp.Compare(a.uid, b.uid))
	})
	if short.urgent == 0 {
		return level(largest, short.bytes), false, nil
	}
	coming := j.urgent.freed
	if time.Since(j.earlier.since) < reclaimLag && !waited(earlierPatience) { // its space may be on the way
		coming += j.earlier.freed
		maps.Copy(j.urgent.pressed, j.earlier.pressed)
	}
	// What is purged may free less than its size, so those who have most give up all.
	for _, l := range level(largest, short.urgent-coming) {
		j.urgent.pressed[l.from.party] = true
	}
	for _, h := range largest {
		if j.urgent.pressed[h.party] && h.bytes > 0 {
			list = append(list, levy{h, short.bytes})
		}
	}
	return list, false, nil
}

// level cuts the largest holdings down to one size, so that they give up need bytes.
func level(largest []*holding, need int64) (list []levy) {
	var sum, size int64
	for n, h := range largest {
		if need <= 0 || h.bytes <= size {
			break
		}
		sum += h.bytes
		size = max(0, sum-need) / int64(n+1)
		list = append(list, levy{from: h})
	}
	for i := range list {
		list[i].bytes = list[i].from.bytes - size
	}
	return list
}
