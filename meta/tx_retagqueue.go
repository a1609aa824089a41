package meta

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// queueRetag queues the tree at ino for Retag. 0 stands for the volume's default policy.
func (x policyTable) queueRetag(ino honeyant.Ino) {
	x.tx.put(record.InoKey(record.TabRetag, x.v, ino), nil)
}

// retagged saves a Retag's cursor, or dequeues the tree when it is done. It does neither if the
// policy was set again meanwhile, which reset the cursor.
func (x policyTable) retagged(ino honeyant.Ino, after, next []byte) {
	k := record.InoKey(record.TabRetag, x.v, ino)
	cursor, queued := x.tx.get(k)
	switch {
	case !queued || !bytes.Equal(cursor, after):
	case len(next) == 0:
		x.tx.del(k)
	default:
		x.tx.put(k, bytes.Clone(next))
	}
}

// retagging reports whether a policy is on its way to the files of a volume.
func (x policyTable) retagging() bool {
	key, _ := x.tx.first(record.VolumeKey(record.TabRetag, x.v, 0))
	return key != nil
}

// retagOlderFiles queues the walk through all inodes.
func (t *Tx) retagOlderFiles() {
	for _, v := range t.volumes() {
		if t.usageOf(v).record.StatFS.Inodes > 1 {
			t.policies(v).queueRetag(allInodes)
		}
	}
}

// nextRetag returns the next queued Retag step.
func nextRetag(tx *Tx) (job *Retag, ok bool, err error) {
	for _, v := range tx.volumes() {
		if after, ok := tx.get(record.InoKey(record.TabRetag, v, allPolicies)); ok {
			return &Retag{Volume: v, Ino: allPolicies, After: bytes.Clone(after)}, true, nil
		}
	}
	prefix := []byte{record.TabRetag}
	tx.scan(prefix, kv.PrefixEnd(prefix), func(k, v []byte) bool {
		if ok = len(k) == 13; ok {
			job = &Retag{Volume: honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])), Ino: honeyant.Ino(binary.BigEndian.Uint64(k[5:])), After: bytes.Clone(v)}
		}
		return !ok
	})
	return job, ok, tx.err
}

// changesPolicies reports whether a batch may change the policy of a directory. Whatever does so
// writes a policy, queues a Retag or is one.
func changesPolicies(b *kv.Batch) bool {
	return slices.ContainsFunc(b.Changes(), func(c kv.Change) bool {
		return c.Key[0] == record.TabRetag || c.Key[0] == record.TabPolicy
	})
}
