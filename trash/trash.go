// Package trash manages deleted files on the metadata leader. Package meta keeps them; this package
// lists, restores and expires them, and evicts them when space runs short. All its state is in the
// metadata, so a new leader continues where the old one stopped. See doc/guides/trash.md.
package trash

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/turn"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Bin is the trash of one volume. It is safe for concurrent use.
type Bin struct {
	Meta   meta.Doer // the leader's own
	State  kv.Reader // the leader's applied state
	Volume honeyant.VolumeID
	As     *acl.Caller // an ordinary user, who sees only that user's entries; nil: the daemon's user
	// Listing is held by Deletions and Carry, which have many entries in memory. It may be nil.
	Listing turn.Turn
}

// Entry is a deleted file or directory.
type Entry struct {
	Path    string    `json:"path"` // from the root of the volume
	Deleted time.Time `json:"deleted"`
	Expires time.Time `json:"expires"`
	Dir     bool      `json:"dir,omitempty"`
	Size    uint64    `json:"size"`
	UID     uint32    `json:"uid"`
}

// Listing is the trash at and below a path.
type Listing struct {
	Entries []Entry `json:"entries"` // the newest ones, oldest first
	Files   uint64  `json:"files"`   // of all entries
	Bytes   uint64  `json:"bytes"`
	// Evicted is when files last left the trash early, for lack of space.
	Evicted time.Time `json:"evicted,omitzero"`
}

func (l *Listing) count(it *item) {
	if l.Files++; !it.link {
		l.Bytes += it.size
	}
}

// List returns up to limit entries at and below a path, and the totals.
func (b Bin) List(ctx context.Context, at string, limit int) (Listing, error) {
	l, at := Listing{Entries: []Entry{}}, clean(at)
	if err := b.settle(ctx, at); err != nil {
		return l, err
	}
	s, err := b.Status()
	if s.EvictedAt != 0 {
		l.Evicted = time.Unix(s.EvictedAt, 0)
	}
	cut := func() { // an entry may enter the trash long after its deletion
		slices.SortStableFunc(l.Entries, func(a, b Entry) int { return a.Deleted.Compare(b.Deleted) })
		l.Entries = l.Entries[max(len(l.Entries)-max(limit, 0), 0):]
	}
	err = cmp.Or(err, b.each(below(at), func(it item) {
		l.count(&it)
		l.Entries = append(l.Entries, Entry{it.path, time.Unix(0, it.at).UTC(), time.Unix(it.expires, 0), it.dir(), it.size, it.uid})
		if len(l.Entries) > 2*limit {
			cut()
		}
	}))
	cut()
	return l, err
}

// Empty deletes the entries at and below a path for good, and returns their totals.
func (b Bin) Empty(ctx context.Context, at string) (Listing, error) {
	l, at := Listing{Entries: []Entry{}}, clean(at)
	if err := b.settle(ctx, at); err != nil {
		return l, err
	}
	var ids []uint64
	err := b.each(below(at), func(it item) {
		l.count(&it)
		ids = append(ids, it.id)
	})
	if err != nil {
		return l, err
	}
	return l, b.purge(ctx, ids, false)
}

func (b Bin) purge(ctx context.Context, ids []uint64, evict bool) error {
	for len(ids) > 0 {
		r, err := meta.Do(ctx, b.Meta, &meta.PurgeTrash{Volume: b.Volume, IDs: ids[:min(len(ids), meta.MaxTrashBatch)], Evict: evict})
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
		return damaged == nil && fn(binary.BigEndian.Uint64(k[len(prefix):]), &d)
	})
	return cmp.Or(err, damaged)
}

// reapWait is how long a deleted file that nobody has open may take to reach the trash.
const reapWait = 3 * time.Second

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

func clean(at string) string { return path.Clean("/" + Unescape(at)) }

// within reports whether a clean path is top or lies below it.
func within(at, top string) bool {
	rest, ok := strings.CutPrefix(at, top)
	return ok && (rest == "" || rest[0] == '/' || top == "/")
}
