package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Policies lists the policies of a volume in the order of the directories that carry them, the
// default first unless the root has one of its own.
func Policies(db kv.Reader, v honeyant.VolumeID) ([]PolicyReply, error) {
	tx := newTx(db, Env{})
	var all []PolicyReply
	if _, own := tx.get(record.InoKey(record.TabPolicy, v, honeyant.RootIno)); !own {
		all = append(all, PolicyReply{Policy: tx.policyAt(v, 0)})
	}
	lower := record.VolumeKey(record.TabPolicy, v, 0)
	tx.scan(lower, kv.PrefixEnd(lower), func(k, raw []byte) bool {
		p := PolicyReply{At: honeyant.Ino(binary.BigEndian.Uint64(k[5:]))}
		if err := wire.Unmarshal(raw, func(c *wire.Codec) { wire.Policy(c, &p.Policy) }); err != nil {
			tx.fail(honeyant.E("meta.Policies", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		all = append(all, p)
		return true
	})
	return all, tx.err
}

// ChangesPolicy reports whether a change sets a directory's policy or takes it away.
func ChangesPolicy(c *kv.Change) bool { return len(c.Key) > 0 && c.Key[0] == record.TabPolicy }
