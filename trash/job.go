package trash

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/rpc/wire"
)

// JobOptions configure the job that maintains the trash.
type JobOptions struct {
	Level func() wire.Level
	Map   func() *honeyant.Map
	Full  func() bool // reports whether the disk of the metadata is full
	// MaxFiles bounds the inodes in the trash. Default 200,000.
	MaxFiles uint64
	// Now is the clock that entries expire by. Default time.Now.
	Now func() time.Time
	Log *slog.Logger // default: discards
}

const (
	// maxInline bounds what the trash keeps in the metadata: paths, small files, attributes.
	maxInline = 128 << 20
	// Beyond hardLimit times MaxFiles deletions bypass the trash, should the job be paused or slow.
	hardLimit = 2
	// expireEvery is how often all entries are read to find the expired ones.
	expireEvery = 10 * time.Minute
	// reclaimLag is how long purged data takes to show as free space in the map.
	reclaimLag = 90 * time.Second
	// showDelay is how long files may wait for their names in .trash while programs keep deleting.
	showDelay = time.Minute
)

type job struct {
	Bin
	o JobOptions

	expired   time.Time // when that was last checked
	evicted   int64     // bytes that the map may not show as free yet
	evictedAt time.Time // when the first of them were
	spared    spared

	last      uint64    // the newest entry at the step before
	showUntil uint64    // the entries up to this one are being shown
	quiet     time.Time // when that was decided
}

// Job returns the job that enables the trash and keeps it within its bounds. While nothing is
// deleted it reads only local state.
func (b Bin) Job(o JobOptions) worker.Job {
	o.MaxFiles = cmp.Or(o.MaxFiles, 200_000)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	return worker.Job{Name: "trash", Every: time.Second, Pace: 1, MaxBackoff: 5 * time.Second, Run: (&job{Bin: b, o: o}).step}
}

func (j *job) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	s, err := j.Status()
	if err != nil || j.o.Level() < 2 {
		return false, err
	}
	if hard := hardLimit * j.o.MaxFiles; s.MaxFiles != hard {
		_, err := j.Meta.Do(ctx, &meta.EnableTrash{Volume: j.Volume, MaxFiles: hard, UID: uint32(os.Geteuid()), Suffix: strings.ToLower(rand.Text()[:12])})
		return true, err
	}
	if s.Used.Files == 0 {
		j.quiet = time.Now()
		return false, nil
	}
	if err := j.trim(ctx, p, &s); err != nil {
		return false, err
	}
	if err := j.yield(ctx, p, &s); err != nil {
		return false, err
	}
	if s.Shown >= j.showUntil {
		// Showing costs as much as deleting, so it waits for a pause.
		if s.Last == j.last || time.Since(j.quiet) > showDelay {
			j.showUntil, j.quiet = s.Last, time.Now()
		}
		j.last = s.Last
	}
	if s.Shown >= j.showUntil || j.o.Full() {
		return false, nil
	}
	r, err := meta.Do(ctx, j.Meta, &meta.ShowTrash{Volume: j.Volume})
	return err == nil && r.More, err
}

// trim purges expired entries, and the oldest ones while the trash is too large.
func (j *job) trim(ctx context.Context, p *worker.Pace, s *record.Trash) error {
	files, inline := int64(s.Used.Files+s.Dirs)-int64(j.o.MaxFiles), int64(s.Used.Inline)-maxInline
	if files > 0 { // directories go with their last entry
		files = files*int64(s.Used.Files)/int64(s.Used.Files+s.Dirs) + 1
	}
	if j.o.Full() {
		files = int64(s.Used.Files)
	}
	now := j.o.Now()
	expire := now.Sub(j.expired) >= expireEvery
	wanted := func() bool { return expire || files > 0 || inline > 0 }
	if !wanted() {
		return nil
	}
	var ids []uint64
	err := j.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
		if d.Expires <= now.Unix() || (files > 0 || inline > 0) && !carried(d) {
			ids = append(ids, id)
			files, inline = files-1, inline-int64(d.Inline)
			j.evicted += int64(d.Bytes)
		}
		return wanted()
	})
	if err != nil {
		return err
	}
	if expire {
		j.expired = now
	}
	p.Count("purged", uint64(len(ids)))
	return j.purge(ctx, ids, false)
}

// yield purges what frees the stores that are short of space.
func (j *job) yield(ctx context.Context, p *worker.Pace, s *record.Trash) error {
	bytes, stores, err := j.shortage(int64(s.Used.Bytes))
	if err != nil || bytes == 0 {
		return err
	}
	ids, freed, err := j.evict(bytes, stores)
	if err != nil || len(ids) == 0 {
		return err
	}
	j.evicted += freed
	j.o.Log.Warn("stores are short of space; purging their oldest files from the trash", "stores", stores, "files", len(ids), "bytes", freed)
	p.Count("purged", uint64(len(ids)))
	return j.purge(ctx, ids, true)
}
