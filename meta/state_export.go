package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Summary describes a copy of the metadata. The counts cover the keys that Export yields. The
// other fields are read from the database.
type Summary struct {
	Cluster     string
	Incarnation uint32
	Applied     uint64 // index of the last log entry that it includes

	Pairs  uint64 // keys
	Bytes  uint64 // of keys and values
	Inodes uint64 // excluding snapshots
	Names  uint64 // excluding snapshots
	Chunks uint64
}

// Count adds one key and its value to the counts.
func (h *Summary) Count(key, value []byte) {
	h.Pairs++
	h.Bytes += uint64(len(key) + len(value))
	if len(key) == 0 {
		return
	}
	live := len(key) >= 13 && !honeyant.Ino(binary.BigEndian.Uint64(key[5:])).InSnapshot()
	switch {
	case key[0] == record.TabInode && live:
		h.Inodes++
	case key[0] == record.TabDentry && live:
		h.Names++
	case key[0] == record.TabChunk:
		h.Chunks++
	}
}

// exported reports whether a key belongs in a backup. These are left out:
//   - the applied index, which refers to this log only
//   - tokens and secret settings such as the authority's key: stores hold no secrets (rule 33)
//   - stored replies, because a restore ends all sessions
func exported(key []byte) bool {
	switch key[0] {
	case record.TabApplied, record.TabToken, record.TabSlot:
		return false
	case record.TabSetting:
		return !bytes.HasPrefix(key[1:], []byte(SettingSecret))
	}
	return true
}

// Export calls each, in key order, for every record of db that belongs in a backup, and returns a
// summary. db must not change meanwhile. each may be nil. It must not retain its arguments, and an
// error from it stops the export.
func Export(db kv.Reader, each func(key, value []byte) error) (Summary, error) {
	var h Summary
	var applied appliedRecord
	tx := newTx(db, Env{})
	tx.load(appliedKey, applied.fields)
	cluster, _ := tx.get(record.NameKey(record.TabSetting, SettingCluster))
	h.Cluster, h.Incarnation, h.Applied = string(cluster), uint32(tx.count(record.CounterIncarnation)), applied.Index
	if tx.err != nil {
		return h, honeyant.E("meta.Export", honeyant.Other, "", tx.err)
	}
	var failed error
	err := db.Scan(nil, nil, func(key, value []byte) bool {
		if len(key) == 0 || !exported(key) {
			return true
		}
		h.Count(key, value)
		if each != nil {
			failed = each(key, value)
		}
		return failed == nil
	})
	if failed != nil {
		return h, failed
	}
	return h, err
}

// Secrets calls each for the secret settings, which Export leaves out. A restore uses it if the old
// metadata is still readable.
func Secrets(db kv.Reader, each func(key, value []byte) error) error {
	prefix := record.NameKey(record.TabSetting, SettingSecret)
	var failed error
	err := db.Scan(prefix, kv.PrefixEnd(prefix), func(key, value []byte) bool {
		failed = each(key, value)
		return failed == nil
	})
	return cmp.Or(failed, err)
}

// MemberKeys returns the public keys of the nodes that are not removed, as given to AddNode.
func MemberKeys(db kv.Reader) (map[honeyant.NodeID][]byte, error) {
	keys := map[honeyant.NodeID][]byte{}
	tx := newTx(db, Env{})
	tx.scan([]byte{record.TabNode}, []byte{record.TabNode + 1}, func(_, value []byte) bool {
		var r nodeRecord
		if err := wire.Unmarshal(value, r.fields); err != nil {
			tx.fail(err)
			return false
		}
		if r.Node.State != honeyant.NodeRemoved {
			keys[r.Node.ID] = r.PublicKey
		}
		return true
	})
	return keys, tx.err
}
