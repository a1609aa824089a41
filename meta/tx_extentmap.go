package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// cutDirectly is the most extents that a cut frees itself. With more, it leaves them to Reap (rule
// 24).
const cutDirectly = 512

// A fileMap edits the extents of one file within an operation. Extent changes take effect at once.
// close then updates the chunks' reference counts, once per chunk, and Blocks and usage. The caller
// stores the inode.
type fileMap struct {
	tx      *Tx
	v       honeyant.VolumeID
	ino     *record.Inode
	version uint64 // of new extents
	shares  bool   // new extents may cover bytes that others cover

	refs   []chunkChange            // in order of first use, so that batches are deterministic
	at     map[honeyant.ChunkID]int // indexes of refs, but for the last
	top    uint64                   // highest end of the extents written
	bytes  int64                    // change in the bytes that extents cover
	inline int64                    // the inline part of bytes
}

type chunkChange struct {
	id honeyant.ChunkID
	chunkUse
}

// useOf returns the change in a chunk's use. Most operations have one chunk, and need no map.
func (m *fileMap) useOf(id honeyant.ChunkID) *chunkUse {
	if i, ok := m.at[id]; ok {
		return &m.refs[i].chunkUse
	}
	last := len(m.refs) - 1
	if last >= 0 {
		if m.refs[last].id == id {
			return &m.refs[last].chunkUse
		}
		if m.at == nil {
			m.at = map[honeyant.ChunkID]int{}
		}
		m.at[m.refs[last].id] = last
	}
	m.refs = append(m.refs, chunkChange{id: id})
	return &m.refs[last+1].chunkUse
}

// fileMap starts editing a file's extents. New extents get the inode's next version.
func (t *Tx) fileMap(v honeyant.VolumeID, i *record.Inode) *fileMap {
	return &fileMap{tx: t, v: v, ino: i, version: i.Attr.Version + 1}
}

// scanExtents calls fn, in order, for the extents of a data ID that overlap [from, to), until fn
// returns false. It includes extents that a pending cut hides. fn may retain p but must not change
// the state.
func (t *Tx) scanExtents(v honeyant.VolumeID, data record.DataID, from, to uint64, fn func(p record.PlacedExtent) bool) {
	more := true
	emit := func(k, value []byte) bool {
		p := record.PlacedExtent{Offset: binary.BigEndian.Uint64(k[len(k)-8:])}
		if err := wire.Unmarshal(value, p.Fields); err != nil {
			t.fail(honeyant.E("meta.scanExtents", honeyant.Corrupt, record.KeyString(k), err))
			more = false
			return false
		}
		if p.End() > from {
			// Extents do not overlap, so stop at the one that reaches to. Scanning on would step
			// over every old version of this key.
			more = fn(p) && p.End() < to
		}
		return more
	}
	if from > 0 {
		t.scanReverse(record.DataKey(record.TabExtent, v, data), record.ExtentKey(v, data, from), func(k, value []byte) bool {
			emit(k, value)
			return false
		})
	}
	if more && t.err == nil {
		t.scan(record.ExtentKey(v, data, from), record.ExtentKey(v, data, to), emit)
	}
}

// scanVisible is like scanExtents, but clips or skips what a pending cut hides (M10), and stops at
// the file's size.
func (t *Tx) scanVisible(v honeyant.VolumeID, i *record.Inode, from, to uint64, fn func(p record.PlacedExtent) bool) {
	to = min(to, i.Attr.Size)
	if from >= to || i.Covered == 0 {
		return
	}
	t.scanExtents(v, i.Data, from, to, func(p record.PlacedExtent) bool {
		if !i.Visible(&p) || p.End() <= from {
			return true
		}
		return fn(p)
	})
}

// ref records that p was added (delta 1) or removed (delta -1).
func (m *fileMap) ref(p *record.PlacedExtent, delta int64) {
	m.bytes += delta * int64(p.Length)
	if p.Inline != nil {
		m.inline += delta * int64(p.Length)
		return
	}
	use := m.useOf(p.Chunk)
	use.extents += delta
	use.bytes += delta * int64(p.Length)
	use.tag(p.Tags, delta)
	if delta < 0 {
		unlistExtent(m.tx, m.v, m.ino.Data, p)
		return
	}
	use.shared = use.shared || m.shares
	listExtent(m.tx, m.v, m.ino.Data, p)
	markWindow(m.tx, m.v, &PlacedExtent{Data: m.ino.Data, Offset: p.Offset, Length: p.Length, Chunk: p.Chunk}, m.version)
}

// put stores an extent, which must not overlap another.
func (m *fileMap) put(p *record.PlacedExtent) {
	m.tx.store(record.ExtentKey(m.v, m.ino.Data, p.Offset), p.Fields)
	m.top = max(m.top, p.End())
	m.ref(p, 1)
}

// del removes a stored extent.
func (m *fileMap) del(p *record.PlacedExtent) {
	m.tx.del(record.ExtentKey(m.v, m.ino.Data, p.Offset))
	m.ref(p, -1)
}

// overlapping returns up to limit extents that overlap [from, to), including hidden ones.
func (m *fileMap) overlapping(from, to uint64, limit int) []record.PlacedExtent {
	if from >= m.top && (m.ino.Covered == 0 || m.ino.FloorVersion == 0 && from >= m.ino.Attr.Size) {
		return nil // only this operation's extents and hidden ones can lie past the size
	}
	var found []record.PlacedExtent
	m.tx.scanExtents(m.v, m.ino.Data, from, to, func(p record.PlacedExtent) bool {
		found = append(found, p)
		return len(found) < limit
	})
	return found
}

// cut removes the data in [from, to). If that would touch more than limit extents, it changes
// nothing and returns OutOfRange; the caller must use a smaller range.
func (m *fileMap) cut(op string, from, to uint64, limit int) error {
	old := m.overlapping(from, to, limit+1)
	if len(old) > limit {
		return honeyant.E(op, honeyant.OutOfRange, record.InoString(m.ino.Attr.Ino),
			fmt.Errorf("more than %d extents in the range; ask for less at a time", limit))
	}
	for n := range old {
		m.cutOne(old[n], from, to)
	}
	return nil
}

func (m *fileMap) cutOne(p record.PlacedExtent, from, to uint64) {
	left, right := p, p
	keepLeft := p.Offset < from && m.ino.Visible(&left)
	keepRight := p.End() > to && m.ino.Visible(&right) && right.End() > to
	if keepLeft && left.Offset == p.Offset { // put overwrites the same key, so no delete is needed
		m.ref(&p, -1)
	} else {
		m.del(&p)
	}
	if keepLeft {
		left.Trim(left.Offset, from)
		m.put(&left)
	}
	if keepRight {
		right.Trim(to, right.End())
		m.put(&right)
	}
}

// write stores an extent over the existing ones, and merges it with contiguous neighbours. alone
// skips the merge: it means that no other extent refers to p's chunk yet.
func (m *fileMap) write(op string, p record.PlacedExtent, alone bool) error {
	if err := m.cut(op, p.Offset, p.End(), MaxTouched); err != nil {
		return err
	}
	p.Version = m.version
	if !alone {
		m.join(&p)
	}
	m.tagExtent(&p)
	m.put(&p)
	return nil
}

// join merges p with the adjacent extents whose data is contiguous with its own.
func (m *fileMap) join(p *record.PlacedExtent) {
	var near []record.PlacedExtent
	if p.Offset > 0 {
		near = m.overlapping(p.Offset-1, p.Offset, 1)
	}
	near = append(near, m.overlapping(p.End(), p.End()+1, 1)...)
	for n := range near {
		q := near[n]
		whole := q.Length
		if !m.ino.Visible(&q) || q.Length != whole {
			continue
		}
		switch {
		case q.End() == p.Offset && q.Continues(p):
			m.del(&q)
			if p.Inline != nil {
				p.Inline = append(append(make([]byte, 0, len(q.Inline)+len(p.Inline)), q.Inline...), p.Inline...)
			}
			p.Offset, p.ChunkOffset, p.Length = q.Offset, q.ChunkOffset, q.Length+p.Length
		case p.End() == q.Offset && p.Continues(&q):
			m.del(&q)
			if p.Inline != nil {
				p.Inline = append(append(make([]byte, 0, len(q.Inline)+len(p.Inline)), p.Inline...), q.Inline...)
			}
			p.Length += q.Length
		}
	}
}

// close applies the accumulated changes to the chunks' reference counts, the inode and the usage.
func (m *fileMap) close() error {
	for _, ref := range m.refs {
		if err := m.tx.chunks(m.v).addRefs(ref.id, ref.chunkUse); err != nil {
			return err
		}
	}
	m.ino.Covered += uint64(m.bytes)
	m.ino.Attr.Blocks = (m.ino.Covered + 511) / 512
	if m.bytes != 0 || m.inline != 0 {
		m.tx.usage(m.v, func(u *record.StatFS) {
			u.Bytes += uint64(m.bytes)
			u.InlineBytes += uint64(m.inline)
		})
	}
	m.refs, m.at, m.bytes, m.inline = nil, nil, 0, 0
	return m.tx.err
}
