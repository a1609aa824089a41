package meta

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// From level 3 on, a name has the policy of its directory, a file those of all its names, and a
// chunk those of all files that use it. This file keeps the counts (record.Tags).

// policyTable finds the policies of a volume, and passes them on to files and chunks.
type policyTable inVolume

func (t *Tx) policies(v honeyant.VolumeID) policyTable { return policyTable{t, v} }

// tagName gives the policy of its directory to a name of i that carries no tag. i.Attr.Nlink
// includes the name. The caller stores the inode.
func (x policyTable) tagName(dir *record.Inode, name string, i *record.Inode) {
	switch {
	case x.tx.Level < feature.Tags || i.PolicyAt == dir.PolicyAt || i.Attr.Ino.InSnapshot():
	case int64(i.Attr.Nlink)-i.Names.Total() == 1: // no other name relies on PolicyAt
		i.PolicyAt = dir.PolicyAt
	default:
		d := record.Dentry{Ino: i.Attr.Ino, Type: i.Attr.Mode & honeyant.ModeType}
		d.Tag = i.Names.For([]honeyant.Ino{dir.PolicyAt}, i.PolicyAt)
		i.Names = i.Names.Plus(d.Tag, 1)
		x.tx.store(record.DentryKey(x.v, dir.Attr.Ino, name), d.Fields)
	}
}

// untagName takes the tag of a name off the counts of i. The caller replaces or removes the name.
func (x policyTable) untagName(dir honeyant.Ino, name string, i *record.Inode) {
	if i.Names != "" {
		d, _ := x.tx.entry(x.v, dir, name)
		i.Names = i.Names.Plus(d.Tag, -1)
	}
}

// addName makes one more name of what is no directory. The caller stores the inode.
func (x policyTable) addName(dir *record.Inode, name string, i *record.Inode) {
	was := i.Policies()
	i.Attr.Nlink++
	x.tx.putEntry(x.v, dir.Attr.Ino, name, &i.Attr)
	x.tagName(dir, name, i)
	if !slices.Equal(was, i.Policies()) {
		x.retagFile(i)
	}
}

// dropName is called before i loses a name. The caller stores the inode.
func (x policyTable) dropName(dir honeyant.Ino, name string, i *record.Inode) {
	if i.Names == "" {
		return
	}
	was := i.Policies()
	x.untagName(dir, name, i)
	if left := i.Names.Policies(); len(left) > 0 && i.Names.Total() == int64(i.Attr.Nlink)-1 {
		i.PolicyAt = left[0] // it is always the policy of some name
	}
	if !slices.Equal(was, i.Policies()) {
		x.retagFile(i)
	}
}

// retagAtOnce is the most extents that follow a change of their file's policies in the same
// operation.
const retagAtOnce = 16

// retagFile gives a file's extents the policies that it has now: at once if they are few, otherwise
// by Retag.
func (x policyTable) retagFile(i *record.Inode) {
	if x.tx.Shadow || i.Covered == 0 {
		return
	}
	if x.tx.Level < feature.Tags {
		x.queueRetag(i.Attr.Ino)
	} else if next, _, _ := x.retagExtents(i, 0, retagAtOnce); next != 0 {
		x.queueRetag(i.Attr.Ino)
	}
}

// retagExtents gives up to limit extents from an offset on the policies of their file. next is
// where to go on, or 0 at the end.
func (x policyTable) retagExtents(i *record.Inode, from uint64, limit int) (next uint64, seen, changed int) {
	var found []record.PlacedExtent
	x.tx.scanExtents(x.v, i.Data, from, ^uint64(0), func(p record.PlacedExtent) bool {
		if len(found) == limit {
			next = p.Offset
			return false
		}
		found = append(found, p)
		return true
	})
	needs := i.Policies()
	for _, p := range found {
		var r record.Chunk
		k := record.ChunkKey(record.TabChunk, x.v, p.Chunk)
		if p.Inline != nil || !x.tx.load(k, r.Fields) {
			continue
		}
		was, old := r.Policies(), p.Tags
		if r.Count == 1 && len(needs) == 1 { // the only user needs no tag
			r.PolicyAt = needs[0]
		}
		if p.Tags = r.Tags.Plus(old, -1).For(needs, r.PolicyAt); p.Tags != old {
			var change chunkUse
			change.tag(old, -1)
			change.tag(p.Tags, 1)
			change.retag(&r)
			// Only the tags change, so snapshots need not save this record.
			x.tx.change(kv.Change{Key: record.ExtentKey(x.v, i.Data, p.Offset), Value: x.tx.encode(p.Fields)})
		} else if slices.Equal(was, r.Policies()) {
			continue
		}
		x.tx.store(k, r.Fields)
		x.tx.chunks(x.v).judgeUsers(p.Chunk, &r, was)
		changed++
	}
	return next, len(found), changed
}

// tagExtent gives a new extent the policies of its file.
func (m *fileMap) tagExtent(p *record.PlacedExtent) {
	p.Tags = ""
	if m.tx.Level < feature.Tags || m.tx.Shadow || p.Inline != nil {
		return
	}
	var r record.Chunk
	if m.tx.load(record.ChunkKey(record.TabChunk, m.v, p.Chunk), r.Fields) {
		p.Tags = r.Tags.For(m.ino.Policies(), r.PolicyAt)
	}
}

// tag notes that delta more extents have these tags.
func (u *chunkUse) tag(tags record.Tags, delta int64) {
	if tags != "" {
		u.tags, u.tagged = u.tags.Plus(tags, delta), u.tagged+delta
	}
}

// retag applies the change of tags to a chunk.
func (u *chunkUse) retag(r *record.Chunk) {
	r.Tags, r.Tagged = r.Tags.Plus(u.tags, 1), r.Tagged+uint64(u.tagged)
}

// judgeUsers sets the short mark if the chunk's policies are not what they were. The mark also
// counts copies that are in the wrong place, so that the healer comes at once.
func (x chunkTable) judgeUsers(id honeyant.ChunkID, r *record.Chunk, was []honeyant.Ino) {
	if slices.Equal(was, r.Policies()) || len(r.Replicas) == 0 {
		return
	}
	far := x.tx.far().stores()
	x.setShort(id, slices.ContainsFunc(x.tx.policies(x.v).resolve(r.Policies()), func(d demand) bool {
		p, inBucket := r.Apply(d.Policy), false
		have := x.tx.spread(r.Replicas, func(i record.ReplicaInfo) bool {
			s, _ := x.tx.storeOf(i.Store)
			s.Far = far(i.Store)
			inBucket = inBucket || i.Store == p.Bucket
			return sound(i) && p.Allows(&s)
		})
		_, there := x.tx.storeOf(p.Bucket)
		return have < x.tx.wants(p, have) || there && !inBucket
	}))
}

// demand is a policy and the directory through which a user refers to it.
type demand struct {
	honeyant.Policy
	at honeyant.Ino
}

// resolve resolves the policies of something's users. It leaves out those that another one
// covers. The one with the most copies comes first.
func (x policyTable) resolve(dirs []honeyant.Ino) []demand {
	all := make([]demand, len(dirs))
	for n, at := range dirs {
		all[n] = demand{x.at(at), at}
	}
	return strictest(all)
}

func strictest(all []demand) []demand {
	if len(all) == 1 {
		return all
	}
	slices.SortStableFunc(all, func(a, b demand) int { return cmp.Compare(b.Asked(), a.Asked()) })
	tier, after, least := all[0].Tier, all[0].After, all[0].MinCopies
	for _, d := range all {
		if after, least = max(after, d.After), max(least, d.MinCopies); d.Tier != tier || tier == 0 {
			tier, after = 0, 0 // data becomes cold only if all its users allow that
		}
	}
	var kept []demand
	for _, d := range all {
		if d.Tier, d.After = tier, after; !slices.ContainsFunc(kept, func(k demand) bool { return covers(k.Policy, d.Policy) }) {
			kept = append(kept, d)
		}
	}
	kept[0].MinCopies = least
	return kept
}

// covers reports whether data that is kept by p also satisfies q.
func covers(p, q honeyant.Policy) bool {
	return p.Asked() >= q.Asked() && p.Bucket == q.Bucket && slices.Equal(p.Pinned, q.Pinned) && (p.Tier == 0 || p.Tier == q.Tier) &&
		(q.Far.IsZero() || p.Far == q.Far)
}

// mayShare reports whether the data of src already has the copies that dst needs.
func (x policyTable) mayShare(src, dst *record.Inode) bool {
	if x.tx.Level < feature.Tags || slices.Equal(src.Policies(), dst.Policies()) {
		return true
	}
	have := x.resolve(src.Policies())
	for _, need := range x.resolve(dst.Policies()) {
		if !slices.ContainsFunc(have, func(h demand) bool { return covers(h.Policy, need.Policy) }) {
			return false
		}
	}
	return true
}

// mostCopies returns what record.AnyPolicy stands for.
func (x policyTable) mostCopies() (most honeyant.Policy) {
	all, err := Policies(x.tx.reader(), x.v)
	x.tx.fail(err)
	for _, p := range all {
		most.Copies, most.Far = max(most.Copies, uint8(p.Policy.Asked())), cmp.Or(most.Far, p.Policy.Far)
	}
	return most
}

// others returns the policies after the first.
func others(list []demand) (also []honeyant.Policy) {
	for _, d := range list[1:] {
		also = append(also, d.Policy)
	}
	return also
}
