package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// The metadata list their own backups in one setting. This file reads and writes that list, and
// decides which backups expire. Each save is a compare-and-swap, so no change of the list
// overwrites another. The newest backup never expires (B4), nor does the base of one that stays.

// setting is where the metadata list their backups (doc/format/backup.md).
const setting = "backups"

// Kept is a backup that has been verified, with the stores that hold it.
type Kept struct {
	Number uint32
	Made   time.Time // UTC, to the second
	Length uint64    // bytes in the stores, one copy counted
	Holds  meta.Summary
	Refs   []honeyant.ChunkRef // the manifest, then the parts; see Summary
	Base   uint32              // see Manifest

	paged paging
}

func (k *Kept) fields(c *wire.Codec, version uint8) {
	made := k.Made.Unix()
	wire.Uint(c, &k.Number)
	wire.Int(c, &made)
	k.Made = time.Unix(made, 0).UTC()
	wire.Uint(c, &k.Length)
	for _, n := range []*uint64{&k.Holds.Applied, &k.Holds.Pairs, &k.Holds.Bytes, &k.Holds.Inodes, &k.Holds.Names, &k.Holds.Chunks} {
		wire.Uint(c, n)
	}
	wire.Uint(c, &k.Holds.Incarnation)
	if version >= versionPages {
		k.paged.fields(c)
	}
	if k.paged.chunks == 0 {
		wire.Slice(c, &k.Refs, maxParts+1, wire.ChunkRef)
	}
	if version >= versionDifferential {
		wire.Uint(c, &k.Base)
	}
}

func (k *Kept) isBaseOf(other Kept) bool {
	return other.Base != 0 && other.Base == k.Number && other.Holds.Incarnation == k.Holds.Incarnation
}

// Copies returns how many stores hold all of the backup.
func (k *Kept) Copies() int { return len(k.holders()) }

// List is what the metadata know of their backups.
type List struct {
	Last  uint32 // the highest number given to a backup so far
	Alarm string // that most files are gone, or that no backup fits, in sentences; or empty
	Kept  []Kept // newest first

	Points []Point // of each far place the newest one, followed by those below it

	raw []byte // what was read
}

func (l *List) fields(c *wire.Codec) {
	version := versionFull
	if slices.ContainsFunc(l.Kept, func(k Kept) bool { return k.Base != 0 }) {
		version = versionDifferential
	}
	if len(l.Points) > 0 {
		version = versionPoints
	}
	if slices.ContainsFunc(l.entries(), func(k *Kept) bool { return k.paged.chunks > 0 }) {
		version = versionPages
	}
	wire.Uint(c, &version)
	if version < versionFull || version > versionPages {
		c.Failf("list of backups version %d", version)
		return
	}
	wire.Uint(c, &l.Last)
	c.String(&l.Alarm, 1000)
	wire.Slice(c, &l.Kept, 1000, func(c *wire.Codec, k *Kept) { k.fields(c, version) })
	if version >= versionPoints {
		wire.Slice(c, &l.Points, 1000, func(c *wire.Codec, p *Point) { p.fields(c, version) })
	}
}

// entries returns the backups and the recovery points.
func (l *List) entries() (all []*Kept) {
	for i := range l.Kept {
		all = append(all, &l.Kept[i])
	}
	for i := range l.Points {
		all = append(all, &l.Points[i].Kept)
	}
	return all
}

// Used returns how many bytes the list takes in its setting.
func (l *List) Used() int { return len(l.raw) }

// Unfinished returns how many backups and recovery points were begun after the newest of them.
func (l *List) Unfinished() int {
	newest := uint32(0)
	for _, k := range l.entries() {
		newest = max(newest, k.Number)
	}
	return int(l.Last - newest)
}

// FullLength estimates the bytes of a full backup of the newest one's state.
func (l *List) FullLength() uint64 {
	chain := chainOf(l.Kept)
	if chain == nil {
		return 0
	}
	return chain[0].packed(l.Kept[0].Holds.Bytes)
}

// packed estimates the compressed size of so many bytes of keys and values, by the ratio of the
// full backup k.
func (k *Kept) packed(bytes uint64) uint64 {
	return uint64(float64(bytes) * float64(k.Length) / float64(max(1, k.Holds.Bytes)))
}

// Newest returns the newest backup, nil if there is none.
func (l *List) Newest() *Kept {
	if len(l.Kept) == 0 {
		return nil
	}
	return &l.Kept[0]
}

// Garbage reports whether a backup's chunk that the list does not name may be deleted. That is so
// if its backup is older than the newest one: the attempt failed, or it expired while its store was
// away. It is also so if it was made before an incarnation that a person has confirmed. A backup
// that is being made stays, and so does everything while the list is empty (B4).
func (l *List) Garbage(id honeyant.ChunkID, confirmed uint32) bool {
	n := l.Newest()
	if n == nil {
		return false
	}
	newest := n.Holds.Incarnation
	return id.Incarnation() == newest && numberOf(id) < n.Number || id.Incarnation() < min(newest, confirmed)
}

// Load reads the list from the metadata, with the references of all chunks.
func Load(ctx context.Context, d meta.Doer) (*List, error) {
	var before []byte
	for {
		l, err := Summary(ctx, d)
		if err == nil {
			err = l.fill(ctx, d)
		}
		switch {
		case err == nil:
			return l, nil
		case !errors.Is(err, errNoPage) || bytes.Equal(l.raw, before):
			return nil, err
		}
		before = l.raw // a backup may have gone meanwhile
	}
}

// Summary is Load at a cost that does not grow with the metadata: large backups have no Refs.
func Summary(ctx context.Context, d meta.Doer) (*List, error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: setting})
	if err != nil {
		return nil, err
	}
	l := &List{raw: r.Value}
	if len(r.Value) == 0 {
		return l, nil
	}
	if err := wire.Unmarshal(r.Value, l.fields); err != nil {
		return nil, honeyant.E("backup.Load", honeyant.Corrupt, setting, err)
	}
	for _, k := range l.entries() {
		if k.Chunks() < 2 {
			return nil, honeyant.E("backup.Load", honeyant.Corrupt, setting, fmt.Errorf("backup %d has %d chunks", k.Number, k.Chunks()))
		}
	}
	return l, nil
}

// save puts the list in the place of the one that was loaded. Conflict: somebody else has changed
// it meanwhile.
func (l *List) save(ctx context.Context, d meta.Doer) error {
	const op = "backup.save"
	if err := l.spill(ctx, d); err != nil {
		return honeyant.E(op, honeyant.Other, setting, err)
	}
	raw, err := wire.Encode(l.fields)
	if err != nil {
		return honeyant.E(op, honeyant.Other, setting, err)
	}
	if len(raw) > limit.MaxSetting {
		return honeyant.E(op, honeyant.TooLarge, setting, fmt.Errorf("the list of %d backups is too long with %d bytes; use fewer far places or buckets", len(l.entries()), len(raw)))
	}
	if _, err := meta.Do(ctx, d, &meta.PutSetting{Name: setting, Value: raw, Compare: true, Expect: l.raw}); err != nil {
		return honeyant.E(op, honeyant.Other, setting, err)
	}
	l.raw = raw
	return nil
}

// The keptNewest newest backups stay, and the last one of each of keptDays earlier days.
const (
	keptNewest = 2
	keptDays   = 2
)

// expire splits backups, newest first, into those that stay and those that may be deleted. The
// newest in each bucket stays, however old it is, and so do those with the numbers in keep.
func expire(all []Kept, keep []uint32, buckets ...honeyant.StoreID) (stay, gone []Kept) {
	for _, b := range buckets {
		if k := (&List{Kept: all}).NewestIn(b); k != nil {
			keep = append(keep, k.Number)
		}
	}
	var days []string
	for i, k := range all {
		day := k.Made.Format(time.DateOnly)
		first := i >= keptNewest && len(days) < keptDays && day != all[0].Made.Format(time.DateOnly)
		for _, d := range days {
			first = first && d != day
		}
		switch {
		case i < keptNewest:
			stay = append(stay, k)
		case first:
			days = append(days, day)
			stay = append(stay, k)
		case slices.ContainsFunc(stay, k.isBaseOf), slices.Contains(keep, k.Number):
			stay = append(stay, k)
		default:
			gone = append(gone, k)
		}
	}
	return stay, gone
}
