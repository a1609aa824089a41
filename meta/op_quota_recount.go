package meta

import (
	"bytes"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Recount does one step of moving trees into their quotas. It assigns a queued directory's quota to
// its entries, and queues the subdirectories that change. Only the leader runs it.
type Recount struct{}

// Code implements Op.
func (*Recount) Code() Code { return CodeRecount }

func (*Recount) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (*Recount) Fields(*wire.Codec) {}

// recountAtOnce bounds the directories and entries of one Recount. A symlink takes up to 4 KiB.
const recountAtOnce = 200

func (*Recount) eval(tx *Tx) (Reply, error) {
	tx.prepaid = true // existing files are counted even beyond the limit
	for left := recountAtOnce; left > 0 && tx.err == nil; {
		key, cursor := nextRecount(tx)
		if key == nil {
			return &MoreReply{}, nil
		}
		v, ino := honeyant.VolumeID(binary.BigEndian.Uint32(key[1:])), honeyant.Ino(binary.BigEndian.Uint64(key[5:]))
		list := &ReadDir{Volume: v, Dir: ino, After: string(cursor), Limit: uint32(left)}
		if list.After != "" {
			list.Cookie = record.NameHash(list.After)
		}
		tx.del(key)
		left--
		var dir record.Inode
		if !tx.loadInode(v, ino, &dir) {
			continue
		}
		r, err := list.eval(tx)
		if err != nil {
			return nil, err
		}
		page := r.(*ReadDirReply)
		for _, e := range page.Entries {
			var i record.Inode
			if tx.loadInode(v, e.Ino, &i) && tx.quotas(v).assign(&i, dir.Attr.Quota) {
				i.Attr.Version++
				tx.putInode(v, &i)
			}
		}
		if left -= len(page.Entries); !page.EOF {
			tx.put(key, []byte(page.Entries[len(page.Entries)-1].Name))
		}
	}
	return &MoreReply{More: true}, nil
}

// nextRecount begins the first queued directory that is not set aside. Without one, key is nil.
func nextRecount(tx *Tx) (key, cursor []byte) {
	queue := []byte{record.TabRecount}
	tx.scan(queue, kv.PrefixEnd(queue), func(k, value []byte) bool {
		if beginItem(tx, itemInode, binary.BigEndian.Uint64(k[5:])) {
			key, cursor = bytes.Clone(k), bytes.Clone(value)
		}
		return key == nil
	})
	return key, cursor
}

// recounting reports whether some inodes still wait for their quota.
func (x quotaTable) recounting() bool {
	key, _ := x.tx.first(record.VolumeKey(record.TabRecount, x.v, 0))
	return key != nil
}

// queuedLookedAt bounds the queued directories that mayShare reads.
const queuedLookedAt = 10_000

// mayShare reports whether a recount may yet give a file the quota of dir. Files do not know
// their directories, so that is assumed while this one quota is counted.
func (x quotaTable) mayShare(file, dir *record.Inode) (may bool) {
	if !x.recounting() {
		return false
	}
	id := x.above(dir)
	if id == file.Attr.Quota || id == 0 {
		return id == file.Attr.Quota
	}
	queue, left := record.VolumeKey(record.TabRecount, x.v, 0), queuedLookedAt
	x.tx.scan(queue, kv.PrefixEnd(queue), func(key, _ []byte) bool {
		var queued record.Inode
		ino := honeyant.Ino(binary.BigEndian.Uint64(key[5:]))
		left--
		may = left == 0 || x.tx.peek(record.InoKey(record.TabInode, x.v, ino), queued.Fields) && queued.Attr.Quota == id
		return !may
	})
	return may
}
