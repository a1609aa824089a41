package trash

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/placement"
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
}

const (
	// maxInline bounds what the trash keeps in the metadata: paths, small files, attributes.
	maxInline = 128 << 20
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

	last      uint64    // the newest entry at the step before
	showUntil uint64    // the entries up to this one are being shown
	quiet     time.Time // when that was decided
}

// Job returns the job that enables the trash and keeps it within its bounds. While nothing is
// deleted it reads only local state.
func (b Bin) Job(o JobOptions) worker.Job {
	o.MaxFiles = cmp.Or(o.MaxFiles, 200_000)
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
	// Beyond this hard limit deletions bypass the trash, should the job be paused or too slow.
	if hard := 2 * j.o.MaxFiles; s.MaxFiles != hard {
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
	space, err := j.shortage(int64(s.Used.Bytes))
	now := j.o.Now()
	expire, evict := now.Sub(j.expired) >= expireEvery, space > 0
	wanted := func() bool { return expire || files > 0 || inline > 0 || space > 0 }
	if err != nil || !wanted() {
		return err
	}
	var ids []uint64
	err = j.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
		if d.Expires <= now.Unix() || files > 0 || inline > 0 || space > 0 && d.Bytes > 0 {
			ids = append(ids, id)
			files, inline, space = files-1, inline-int64(d.Inline), space-int64(d.Bytes)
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
	return j.purge(ctx, ids, evict)
}

// shortage returns how many of the held bytes must go: enough to keep a tenth of the space free
// under every policy, and all of them once less than a twentieth is free.
func (j *job) shortage(held int64) (int64, error) {
	m := j.o.Map()
	if held == 0 || m == nil {
		return 0, nil
	}
	if j.evicted == 0 || time.Since(j.evictedAt) > reclaimLag {
		j.evicted, j.evictedAt = 0, time.Now()
	}
	// A machine that is down, or has not reported to this leader, is no reason to delete anything.
	known := *m
	known.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool {
		return !m.StoreUp(s.ID) || s.Used == 0 && s.Available == 0
	})
	policies, err := meta.Policies(j.State, j.Volume)
	short := int64(0)
	for _, p := range policies {
		total, free := placement.Room(&known, p.Policy)
		// The trash must also yield before new data gets fewer copies.
		copies, _ := p.Policy.Effective(len(p.Policy.Holders(known.Stores)))
		p.Policy.MinCopies = uint8(copies)
		if t, f := placement.Room(&known, p.Policy); t > 0 {
			total, free = t, f
		}
		if free < total/20 {
			return held, nil
		}
		short = max(short, total/10-free-j.evicted)
	}
	return min(short, held), err
}
