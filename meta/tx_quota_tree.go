// This file measures a directory that moves to another quota by one rename; Recount charges it
// afterwards. Measuring only reads, recalls no lease, and visits at most MaxMovedTree inodes.

package meta

import (
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// MaxMovedTree bounds the names below a directory that moves to another quota. The leader does
// nothing else while it measures them.
const MaxMovedTree = 20_000

// admitTree fails the operation unless a directory can move from one quota to another with all
// that it holds.
func (x quotaTable) admitTree(dir *record.Inode, from, to honeyant.QuotaID) {
	m := &treeMeasure{quotaTable: x, left: MaxMovedTree, unseen: map[honeyant.Ino]uint32{}}
	m.add(dir, to)
	if dir.QuotaRoot || !m.addBelow(dir.Attr.Ino, to) || m.splitsLinks() {
		x.tx.fail(errCrossQuota(dir))
		return
	}
	around := x.chain(from)
	for _, q := range x.chain(to) {
		if hasQuota(around, q.id) {
			break
		}
		m.addQueued(q.id)
		need := m.growth(q.id)
		x.dropDeadCredits(q)
		if !q.free().Covers(need) {
			x.tx.fail(x.errOver(q, need))
		}
	}
}

func hasQuota(chain []*quota, id honeyant.QuotaID) bool {
	return slices.ContainsFunc(chain, func(q *quota) bool { return q.id == id })
}

// treeMeasure sums up the charges that recounts will make.
type treeMeasure struct {
	quotaTable
	left    int                     // names that it may still read
	unseen  map[honeyant.Ino]uint32 // the other names of each inode that it has met
	charges []quotaChange
}

// add notes that an inode will count in a quota. It reports whether it meets the inode first.
func (m *treeMeasure) add(i *record.Inode, to honeyant.QuotaID) bool {
	if names, met := m.unseen[i.Attr.Ino]; met {
		m.unseen[i.Attr.Ino] = max(names, 1) - 1
		return false
	}
	m.unseen[i.Attr.Ino] = 0
	if !i.Attr.IsDir() {
		m.unseen[i.Attr.Ino] = max(i.Attr.Nlink, 1) - 1
	}
	m.charges = addChange(m.charges, quotaChange{m.v, i.Attr.Quota, i.Charge()}, -1)
	m.charges = addChange(m.charges, quotaChange{m.v, to, i.Charge()}, 1)
	return true
}

// addBelow adds what a directory holds. It reports false if that is too much, or has a quota of its
// own, which could end up nested too deeply.
func (m *treeMeasure) addBelow(top honeyant.Ino, to honeyant.QuotaID) (complete bool) {
	complete = true
	for dirs := []honeyant.Ino{top}; len(dirs) > 0 && m.left >= 0; dirs = dirs[1:] {
		for _, ino := range m.entries(dirs[0]) {
			var i record.Inode
			switch {
			case ino.InSnapshot() || !m.tx.peek(record.InoKey(record.TabInode, m.v, ino), i.Fields):
			case i.QuotaRoot:
				complete = false
			case m.add(&i, to) && i.Attr.IsDir():
				dirs = append(dirs, ino)
			}
		}
	}
	return complete && m.left >= 0
}

// entries returns the inodes in a directory, as far as the bound allows.
func (m *treeMeasure) entries(dir honeyant.Ino) (inos []honeyant.Ino) {
	from, to := record.DentryFrom(m.v, dir, 0), record.InoKey(record.TabDentry, m.v, dir+1)
	m.tx.fail(m.tx.reader().Scan(from, to, func(_, value []byte) bool {
		var d record.Dentry
		m.tx.fail(wire.Unmarshal(value, d.Fields))
		inos = append(inos, d.Ino)
		m.left--
		return m.left >= 0
	}))
	return inos
}

// splitsLinks reports whether a file has a name that was not met.
func (m *treeMeasure) splitsLinks() bool {
	for _, names := range m.unseen {
		if names > 0 {
			return true
		}
	}
	return false
}

// addQueued adds what waits to be counted in a quota, as far as the bound allows. Otherwise each of
// several moves in a row would find the same room.
func (m *treeMeasure) addQueued(id honeyant.QuotaID) {
	var queued []honeyant.Ino
	queue := record.VolumeKey(record.TabRecount, m.v, 0)
	m.tx.scan(queue, kv.PrefixEnd(queue), func(key, _ []byte) bool {
		queued = append(queued, honeyant.Ino(binary.BigEndian.Uint64(key[5:])))
		return len(queued) < m.left
	})
	for _, ino := range queued {
		var dir record.Inode
		_, met := m.unseen[ino]
		if met || m.left <= 0 || !m.tx.peek(record.InoKey(record.TabInode, m.v, ino), dir.Fields) {
			continue
		}
		m.left--
		if hasQuota(m.chain(dir.Attr.Quota), id) {
			m.unseen[ino] = 0
			m.addBelow(ino, dir.Attr.Quota)
		}
	}
}

// growth returns what the charges add to a quota.
func (m *treeMeasure) growth(id honeyant.QuotaID) (sum record.Amount) {
	for _, c := range m.charges {
		if hasQuota(m.chain(c.id), id) {
			sum = sum.Plus(c.Amount)
		}
	}
	return sum
}
