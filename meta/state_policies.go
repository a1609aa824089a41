package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Policies lists a volume's policies in the order of their directories' inode numbers. The volume's
// default comes first, unless the root has its own policy.
func Policies(db kv.Reader, v honeyant.VolumeID) ([]PolicyReply, error) {
	tx := newTx(db, Env{})
	var all []PolicyReply
	if !tx.has(record.InoKey(record.TabPolicy, v, honeyant.RootIno)) {
		all = append(all, PolicyReply{Policy: tx.policies(v).at(0)})
	}
	lower := record.VolumeKey(record.TabPolicy, v, 0)
	tx.scan(lower, kv.PrefixEnd(lower), func(k, raw []byte) bool {
		var own ownPolicy
		if err := wire.Unmarshal(raw, own.fields); err != nil {
			tx.fail(honeyant.E("meta.Policies", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		all = append(all, PolicyReply{Policy: own.Policy, At: honeyant.Ino(binary.BigEndian.Uint64(k[5:])), Named: own.named})
		return true
	})
	return all, tx.err
}

// ChangesPolicy reports whether a change sets or removes a directory's policy.
func ChangesPolicy(c *kv.Change) bool { return len(c.Key) > 0 && c.Key[0] == record.TabPolicy }
