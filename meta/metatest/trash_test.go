package metatest_test

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

func (w *tree) trashIDs() (ids []uint64) {
	prefix := record.VolumeKey(record.TabDeleted, vol, 0)
	w.DB.Scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		ids = append(ids, binary.BigEndian.Uint64(k[5:]))
		return true
	})
	return ids
}

func (w *tree) emptyTrash() {
	for ids := w.trashIDs(); len(ids) > 0; ids = w.trashIDs() {
		own(w, &meta.PurgeTrash{Volume: vol, IDs: ids[:1]})
	}
}

// The reference model knows no trash: programs must not see a difference.
func TestHistoriesWithTrash(t *testing.T) {
	seeds(t, func(w *tree, seed uint64) {
		own(w, &meta.EnableTrash{Volume: vol, MaxFiles: 1000})
		target := w.Target()
		target.Repacks = false // the model would look for the files of all extents
		target.Do = func(op meta.Op) (meta.Reply, error) {
			if op.Code() == meta.CodeReap { // the model counts inodes after it
				w.reap()
				w.sound()
				w.emptyTrash()
			}
			return w.Do(op)
		}
		metatest.Run(w.t, seed, target, metatest.Options{})
	})
}

// Every state between two operations is sound, so a crash may come at any time. In the end nothing
// is left of the trash.
func TestTrashStaysSound(t *testing.T) {
	seeds(t, func(w *tree, seed uint64) {
		if seed%2 == 0 { // four such names are about as long as a key can be
			w.suffix = seedtest.OddBytes.Name(w.rng, 248+w.rng.IntN(6))
		}
		own(w, &meta.EnableTrash{Volume: vol, MaxFiles: 1000})
		own(w, &meta.SetQuota{Volume: vol, Ino: honeyant.RootIno, Limit: record.Amount{Files: 1000}})
		own(w, &meta.ShowTrash{Volume: vol})
		for step := range 400 {
			w.change(true)
			e, dir := w.pick()
			switch ids, n := w.trashIDs(), w.rng.IntN(40); {
			case n < 3:
				w.reap()
			case n < 6:
				own(w, &meta.ShowTrash{Volume: vol})
			case n > 36:
				own(w, &meta.IndexTrash{Volume: vol})
			case n == 6 && len(ids) > 0:
				own(w, &meta.PurgeTrash{Volume: vol, IDs: ids[w.rng.IntN(len(ids)):][:1]})
			case n < 11 && len(ids) > 0 && e.Attr.IsFile():
				own(w, &meta.Undelete{Volume: vol, ID: ids[w.rng.IntN(len(ids))], Parent: dir, Name: fmt.Sprint(step), Link: e.Ino})
			}
			w.sound()
		}
		w.reap()
		w.emptyTrash()
		w.sound()
		prefix := record.VolumeKey(record.TabTrashIndex, vol, 0)
		w.DB.Scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
			if k[5] == record.TrashByPath || k[5] == record.TrashByExpiry {
				w.t.Errorf("%q is left in the index", k)
			}
			return true
		})
		live := own(w, &meta.GetQuotas{Volume: vol}).Quotas[0].Used.Files
		if all := own(w, &meta.StatFS{Volume: vol}).Inodes; int64(all) != live+2 {
			w.t.Errorf("%d inodes for %d files, the root and .trash", all, live)
		}
	})
}
