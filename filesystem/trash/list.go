package trash

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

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
	// Evicted is when files last left the trash early, anywhere.
	Evicted time.Time `json:"evicted,omitzero"`
	// Purged is at least how many entries at and below the path have left early.
	Purged uint64 `json:"purged,omitempty"`
}

func (l *Listing) count(it *item) {
	if l.Files++; !it.link {
		l.Bytes += it.size
	}
}

// add lists an entry, and now and then drops all but the newest.
func (l *Listing) add(it *item, limit int) {
	l.Entries = append(l.Entries, Entry{it.path, time.Unix(0, it.at).UTC(), time.Unix(it.expires, 0), it.dir(), it.size, it.uid})
	if len(l.Entries) > 2*limit {
		l.cut(limit)
	}
}

// cut keeps the newest entries. Of equally old ones, a directory counts as deleted last.
func (l *Listing) cut(limit int) {
	slices.SortStableFunc(l.Entries, func(a, b Entry) int {
		if order := a.Deleted.Compare(b.Deleted); order != 0 {
			return order
		}
		return cmp.Compare(a.Path+"/\xff", b.Path+"/\xff")
	})
	l.Entries = l.Entries[max(len(l.Entries)-max(limit, 0), 0):]
}

// LastEarly returns when an entry last left the trash before it expired, and why.
func LastEarly(s *record.Trash) (time.Time, record.Early) {
	switch {
	case s.EarlyAt != 0 && s.EarlyAt >= s.EvictedAt:
		return time.Unix(s.EarlyAt, 0), s.EarlyWhy
	case s.EvictedAt != 0:
		return time.Unix(s.EvictedAt, 0), record.EarlyStores
	}
	return time.Time{}, 0
}

// findTree waits for the recent deletions at and below a path, and returns a finder for them.
func (b Bin) findTree(ctx context.Context, top string) (*finder, error) {
	if err := b.settle(ctx, top); err != nil {
		return nil, err
	}
	return b.find(ctx, top, below(top))
}

// List returns up to limit entries at and below a path, and the totals.
func (b Bin) List(ctx context.Context, at string, limit int) (Listing, error) {
	l, at := Listing{Entries: []Entry{}}, clean(at)
	f, err := b.findTree(ctx, at)
	if err != nil {
		return l, err
	}
	if at == "/" && b.As == nil && f.state.Index.On {
		f.newest(&l, limit)
	} else {
		for it := range f.tree(ctx, at, "") {
			l.add(&it, limit)
			if l.count(&it); l.Files%pageSize == 0 {
				job.Tell(ctx, "counting", l.Files, 0)
			}
		}
	}
	l.cut(limit)
	l.Evicted, _ = LastEarly(&f.state)
	l.Purged = f.lost(at, 0, math.MaxInt64)
	return l, f.err
}

// newest lists the whole trash from its totals and the end of its log.
func (f *finder) newest(l *Listing, limit int) {
	l.Files, l.Bytes = f.state.Used.Files, f.state.Index.Size
	left := limit + pageSize // a file that was open enters the log after its deletion
	f.fail(f.State.ScanReverse(record.DeletedKey(f.Volume, 0), record.DeletedKey(f.Volume, f.state.Last+1), func(k, value []byte) bool {
		var d record.Deleted
		if f.fail(wire.Unmarshal(value, d.Fields)); !carried(&d) {
			left--
		}
		id := binary.BigEndian.Uint64(k[len(k)-8:])
		it := itemOf(id, &d, f.places.pathOf(id, &d, f.wanted))
		l.add(&it, limit)
		return left > 0 && f.err == nil
	}))
}

// Empty deletes the entries at and below a path for good, and returns their totals.
func (b Bin) Empty(ctx context.Context, at string) (Listing, error) {
	l, at := Listing{Entries: []Entry{}}, clean(at)
	f, err := b.findTree(ctx, at)
	if err != nil {
		return l, err
	}
	total := uint64(0)
	if at == "/" {
		total = f.state.Used.Files
	}
	var ids []uint64
	var left error
	for it := range f.tree(ctx, at, "") {
		if it.id > f.state.Last { // it was deleted after the command began
			continue
		}
		l.count(&it)
		if ids = append(ids, it.id); len(ids) == meta.MaxTrashBatch {
			if err := b.purge(ctx, ids, 0); err != nil {
				return l, err
			}
			left = cmp.Or(left, b.checkPurged(ids))
			ids = nil
			job.Tell(ctx, "purging", l.Files, total)
		}
	}
	return l, cmp.Or(f.err, b.purge(ctx, ids, 0), left, b.checkPurged(ids))
}

// checkPurged returns an error if the leader has passed over an entry that it could not purge.
func (b Bin) checkPurged(ids []uint64) error {
	for _, id := range ids {
		_, there, err := b.State.Get(record.DeletedKey(b.Volume, id))
		if err != nil {
			return err
		}
		if there {
			return honeyant.E("trash.Empty", honeyant.Internal, "", fmt.Errorf("entry %d is still in the trash; honeyant status says why", id))
		}
	}
	return nil
}
