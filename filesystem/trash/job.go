package trash

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// JobOptions configure the job that maintains the trash.
type JobOptions struct {
	Map  func() *honeyant.Map
	Full func() bool // reports whether the disk of the metadata is full
	// Lacks returns how many bytes the fullest disk with metadata is short of. It may be nil.
	Lacks func(context.Context) int64
	// RoomWanted lists, in order, the stores on which a repair waits for the trash. It may be nil.
	RoomWanted func() []honeyant.StoreID
	// MaxFiles bounds the inodes in the trash. Default limit.MaxTrash.
	MaxFiles uint64
	// Now is the clock that entries expire by. Default time.Now.
	Now func() time.Time
	Log *slog.Logger // default: discards

	leastFiles uint64 // tests set less
}

const (
	// However short a disk with metadata is of space, the trash keeps so many inodes and bytes of
	// paths, small files and attributes, until the disk is full.
	leastFiles  = 200_000
	leastInline = 128 << 20
	// entryBytes is about what an entry takes in the metadata besides its Inline bytes.
	entryBytes = 256
	// lookEvery is how often the disks with metadata are looked at, while the trash is large.
	lookEvery = 15 * time.Second
	// compactLag is how long purged metadata may take to show as free space on a disk.
	compactLag = 10 * time.Minute
	// stepEntries bounds the entries that one step reads for each of its tasks.
	stepEntries = 4096
	// indexLag is how many entries may wait for the index while programs keep deleting.
	indexLag = 50_000
	// Beyond hardLimit times MaxFiles deletions bypass the trash, should the job be paused or slow.
	hardLimit = 2
	// expireEvery is how often expired entries are looked for.
	expireEvery = 10 * time.Minute
	// reclaimLag is how long purged data takes to show as free space in the map.
	reclaimLag = 90 * time.Second
	// showDelay is how long files may wait for their names in .trash while programs keep deleting.
	showDelay = time.Minute
)

type tender struct {
	Bin
	o JobOptions

	expired time.Time       // when that was last checked to the end
	due     map[byte]string // how far the present check has come, for each kind of key
	sifted  sieve           // by trim: the entries up to there are gone, carried or worth more
	judged  uint64          // by dropSpent: the entries up to this one

	evicted         int64     // bytes that the map may not show as free yet
	evictedAt       time.Time // when the first of them were
	evictedVersions int64     // of these
	spared          spared
	shortSince      time.Time // zero unless a shortage may cost deletions
	urgent          urgency
	earlier         urgency // of the last reclaimLag, the one that freed most

	looked    time.Time // at the disks with metadata
	owed      int64     // bytes that they lacked then, less those that were purged since
	trimmed   int64     // bytes that they may not show as free yet
	trimmedAt time.Time // when the first of them were

	last      uint64    // the newest entry at the step before
	showUntil uint64    // the entries up to this one are being indexed and shown
	quiet     time.Time // when that was decided
}

// Job returns the job that enables the trash and keeps it within its bounds. While nothing is
// deleted it reads only local state.
func (b Bin) Job(o JobOptions) worker.Job {
	o.Log, o.leastFiles = cmp.Or(o.Log, slog.New(slog.DiscardHandler)), cmp.Or(o.leastFiles, leastFiles)
	if o.Now == nil {
		o.Now = time.Now
	}
	j := &tender{Bin: b, o: o, due: map[byte]string{}}
	return worker.Job{Name: "trash", Every: time.Second, Pace: 1, MaxBackoff: 5 * time.Second, Run: j.step}
}

func (j *tender) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	j.defects = worker.DefectsOf(ctx)
	s, err := j.Status()
	if err != nil {
		return false, err
	}
	most := cmp.Or(j.o.MaxFiles, leastFiles)
	if s.Index.On {
		most = cmp.Or(j.o.MaxFiles, limit.MaxTrash)
	}
	if s.MaxFiles != hardLimit*most {
		_, err := j.Meta.Do(ctx, &meta.EnableTrash{Volume: j.Volume, MaxFiles: hardLimit * most, UID: uint32(os.Geteuid()), Suffix: strings.ToLower(rand.Text()[:12])})
		return true, err
	}
	if !s.Index.On && !j.o.Full() {
		_, err := j.Meta.Do(ctx, &meta.IndexTrash{Volume: j.Volume})
		return true, err
	}
	var failed error // one task must not hold up the others
	for _, task := range []func(context.Context, *worker.Pace, *record.Trash) (bool, error){j.expire, j.dropSpent, j.trim, j.yield, j.show} {
		again, err := task(ctx, p, &s)
		more = more || again
		failed = errors.Join(failed, err)
		if s, err = j.Status(); err != nil {
			return false, err
		}
	}
	return more, failed
}

// show adds new entries to the index and to .trash. That costs as much as deleting, so it waits for
// a pause.
func (j *tender) show(ctx context.Context, _ *worker.Pace, s *record.Trash) (more bool, err error) {
	if s.Used.Files == 0 {
		j.quiet = time.Now()
		return false, nil
	}
	if s.Shown >= j.showUntil {
		if s.Last == j.last || time.Since(j.quiet) > showDelay {
			j.showUntil, j.quiet = s.Last, time.Now()
		}
		j.last = s.Last
	}
	switch {
	case j.o.Full():
	case s.Index.On && (s.Index.Last < j.showUntil || s.Last-s.Index.Last > indexLag):
		_, err := j.Meta.Do(ctx, &meta.IndexTrash{Volume: j.Volume})
		return err == nil, err
	case s.Shown < j.showUntil:
		r, err := meta.Do(ctx, j.Meta, &meta.ShowTrash{Volume: j.Volume})
		return err == nil && r.More, err
	}
	return false, nil
}

// expire purges the entries and the notes whose time is up.
func (j *tender) expire(ctx context.Context, p *worker.Pace, s *record.Trash) (more bool, err error) {
	now := j.o.Now()
	if now.Sub(j.expired) < expireEvery {
		return false, nil
	}
	var ids []uint64
	entries, err1 := j.dueKeys(record.TrashByExpiry, now)
	notes, err2 := j.dueKeys(record.TrashDue, now)
	if err = cmp.Or(err1, err2); err == nil && !s.Index.On {
		err = j.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
			if d.Expires <= now.Unix() {
				ids = append(ids, id)
			}
			return true
		})
	}
	for _, key := range entries {
		ids = append(ids, binary.BigEndian.Uint64([]byte(key[8:])))
	}
	if err == nil {
		err = j.drop(ctx, p, ids, 0)
	}
	for rest := notes; err == nil && len(rest) > 0; {
		var r *meta.PurgedReply
		if r, err = meta.Do(ctx, j.Meta, &meta.SweepTrash{Volume: j.Volume, Now: now.Unix(), Due: rest[:min(len(rest), meta.MaxTrashBatch)]}); err == nil {
			rest = rest[r.Done:]
		}
	}
	if more = err == nil && max(len(entries), len(notes)) == stepEntries; !more {
		clear(j.due)
	}
	if err == nil && !more {
		j.expired = now
	}
	return more, err
}

// dueKeys returns the rests of the next keys of a kind that begin with a time up to now. It does
// not start anew each time, because deleted keys are slow to step over.
func (j *tender) dueKeys(kind byte, now time.Time) (rests []string, err error) {
	err = record.ScanTrashIndex(j.State, j.key(kind, j.due[kind]), j.key(kind, record.Number(now.Unix()+1)), func(k, _ []byte) bool {
		rests = append(rests, string(k[record.TrashIndexHead:]))
		j.due[kind] = rests[len(rests)-1] + "\x00"
		return len(rests) < stepEntries
	})
	return rests, err
}

// trim purges entries while the trash is too large for its limit or for the metadata.
func (j *tender) trim(ctx context.Context, p *worker.Pace, s *record.Trash) (more bool, err error) {
	over := func(inodes uint64) int64 { // in entries: directories go with their last one
		if all := s.Used.Files + s.Dirs; all > inodes {
			return int64((all-inodes)*s.Used.Files/all) + 1
		}
		return 0
	}
	// Files must go. So must bytes, but only while the trash has more than it keeps in any case.
	why, files, bytes := record.EarlyCount, over(s.MaxFiles/hardLimit), int64(0)
	spareFiles, spareInline := over(j.o.leastFiles), int64(s.Used.Inline)-leastInline
	switch {
	case s.Used.Files == 0:
		return false, nil
	case j.o.Full():
		why, files = record.EarlyMetadata, int64(s.Used.Files)
	case files == 0 && (spareFiles > 0 || spareInline > 0):
		why, bytes = record.EarlyMetadata, j.lacks(ctx)
	}
	wanted := func() bool { return files > 0 || bytes > 0 && (spareFiles > 0 || spareInline > 0) }
	if !wanted() {
		return false, nil
	}
	first := olderVersion
	if j.o.Full() { // all must go
		first = deletion
	}
	for most := first; most < worths && wanted() && !more; most++ {
		var ids []uint64
		sifted, freed := j.sifted, int64(0)
		more, err = j.sift(&sifted, most, false, func(c *candidate) (bool, error) {
			size := int64(c.used.Inline) + entryBytes
			ids, freed = append(ids, c.id), freed+size
			files, spareFiles, spareInline, bytes = files-1, spareFiles-1, spareInline-int64(c.used.Inline), bytes-size
			j.evicted += int64(c.used.Bytes)
			return !wanted(), nil
		})
		if err == nil {
			err = j.drop(ctx, p, ids, why)
		}
		if err != nil {
			return false, err
		}
		j.sifted, j.owed, j.trimmed = sifted, j.owed-freed, j.trimmed+freed
	}
	return more, nil
}

// lacks returns how many bytes the trash should still free on the disks with metadata.
func (j *tender) lacks(ctx context.Context) int64 {
	if j.o.Lacks != nil && time.Since(j.looked) >= lookEvery {
		if j.trimmed == 0 || time.Since(j.trimmedAt) > compactLag {
			j.trimmed, j.trimmedAt = 0, time.Now()
		}
		j.looked, j.owed = time.Now(), j.o.Lacks(ctx)-j.trimmed
	}
	return j.owed
}

// earlyText has what the log says of an early purge.
var earlyText = map[record.Early]string{
	record.EarlyStores:   "stores are short of space; purging their files from the trash",
	record.EarlyMetadata: "a disk with metadata is short of space; purging files from the trash",
	record.EarlyCount:    "the trash is at its limit; purging files",
}

// drop purges entries for the job.
func (j *tender) drop(ctx context.Context, p *worker.Pace, ids []uint64, why record.Early, details ...any) error {
	if len(ids) == 0 {
		return nil
	}
	if why != 0 {
		j.o.Log.Warn(earlyText[why], append(details, "files", len(ids))...)
	}
	p.Count("purged", uint64(len(ids)))
	return j.purge(ctx, ids, why)
}
