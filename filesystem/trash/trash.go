// Package trash manages deleted files on the metadata leader. Package meta keeps them; this package
// lists, restores and expires them, and evicts them when space runs short. All its state is in the
// metadata, so a new leader continues where the old one stopped. See doc/guides/trash.md.
package trash

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// Bin is the trash of one volume. It is safe for concurrent use.
type Bin struct {
	Meta   meta.Doer // the leader's own
	State  kv.Reader // the leader's applied state
	Volume honeyant.VolumeID
	As     *acl.Caller // an ordinary user, who sees only that user's entries; nil: the daemon's user
	// Listing is held by Deletions and Carry, which have many entries in memory. It may be nil.
	Listing syncx.Turn
	// Chunks tells a restore which are lost. It may be nil. A func would make Bin incomparable.
	Chunks interface{ Gone(*meta.ChunkInfo) bool }

	defects *worker.Defects // the job notes damaged entries here, and passes over them
	// confined is the directory whose users ask, or "". An entry does not follow a rename into it:
	// they may never have been able to read what was deleted outside.
	confined string
}

// purge deletes entries for good. early is why they cannot stay until they expire, or 0.
func (b Bin) purge(ctx context.Context, ids []uint64, early record.Early) error {
	for len(ids) > 0 {
		r, err := meta.Do(ctx, b.Meta, &meta.PurgeTrash{Volume: b.Volume, IDs: ids[:min(len(ids), meta.MaxTrashBatch)], Evict: early == record.EarlyStores, Early: early})
		if err != nil {
			return err
		}
		ids = ids[r.Done:]
	}
	return nil
}

// Status returns the state of the trash. MaxFiles is 0 until the trash is enabled.
func (b Bin) Status() (s record.Trash, err error) {
	raw, ok, err := b.State.Get(record.TrashKey(b.Volume))
	if ok && err == nil {
		err = wire.Unmarshal(raw, s.Fields)
	}
	return s, err
}

// scan visits the entries in the trash, or the orphans on their way there. fn must not keep d.
func (b Bin) scan(table byte, fn func(id uint64, d *record.Deleted) bool) error {
	return b.scanAfter(table, 0, fn)
}

func (b Bin) scanAfter(table byte, after uint64, fn func(id uint64, d *record.Deleted) bool) error {
	var d record.Deleted
	var damaged error
	prefix := record.VolumeKey(table, b.Volume, 0)
	err := b.State.Scan(binary.BigEndian.AppendUint64(slices.Clip(prefix), after+1), kv.PrefixEnd(prefix), func(k, value []byte) bool {
		if len(value) == 0 {
			return true
		}
		damaged = wire.Unmarshal(value, d.Fields)
		id := binary.BigEndian.Uint64(k[len(prefix):])
		if damaged != nil && b.defects != nil {
			b.defects.Note(fmt.Sprint("the job trash, at entry ", id), damaged)
			damaged = nil
			return true
		}
		return damaged == nil && fn(id, &d)
	})
	return cmp.Or(err, damaged)
}

// reapWait is how long a deleted file that nobody has open may take to reach the trash. The leader
// holds a replaced one back for up to 4 s.
const reapWait = 5 * time.Second

// settle waits for recent deletions at a path. Looking it up makes its holder flush them.
func (b Bin) settle(ctx context.Context, at string) error {
	if _, _, err := b.walk(ctx, at); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < reapWait; {
		pending := false
		err := b.scan(record.TabOrphan, func(_ uint64, d *record.Deleted) bool {
			pending = (within(d.Path, at) || within(at, d.Path)) && (began.Sub(d.At.Std()) < time.Minute || carried(d))
			return !pending
		})
		if err != nil || !pending {
			return err
		}
		if err := wait.For(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// walk looks a path up without following symlinks.
func (b Bin) walk(ctx context.Context, at string) (a honeyant.Attr, found bool, err error) {
	a.Ino = honeyant.RootIno
	for name := range strings.SplitSeq(cmp.Or(at[1:], "."), "/") {
		r, err := meta.Do(ctx, b.Meta, &meta.Lookup{Volume: b.Volume, Parent: a.Ino, Name: name})
		if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.NotDir) {
			return honeyant.Attr{}, false, nil
		}
		if err != nil {
			return a, false, err
		}
		a = r.Attr
	}
	return a, true, nil
}

func clean(at string) string { return path.Clean("/" + parse.UnescapePath(at)) }

// within reports whether a clean path is top or lies below it.
func within(at, top string) bool {
	rest, ok := strings.CutPrefix(at, top)
	return ok && (rest == "" || rest[0] == '/' || top == "/")
}
