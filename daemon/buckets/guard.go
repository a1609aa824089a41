package buckets

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	announcedSetting = "buckets.announced"
	// lookValid is how long a listing of the newest backups allows further backups and deletions.
	// A listing costs as much as an upload.
	lookValid = 15 * time.Minute
)

var errOvertaken = errors.New("it has a backup from a later state or a second copy of this colony, so this one only reads there")

// announced has for each bucket the highest number of a backup that the colony may have uploaded.
type announced map[honeyant.StoreID]uint32

// guard notices that the colony runs from a snapshot of its disks, after or beside the original.
// Both have the same owner's mark. But the number of a backup is committed before its upload, so a
// higher one in the bucket is from another history. It implements objects.Guard.
type guard struct {
	t       *Table
	conn    *connection
	uploads *uploads
	looking syncx.Turn                // lets parallel calls share a listing
	looked  atomic.Pointer[time.Time] // when the last one began that found nothing
	passed  atomic.Bool               // MayChange has succeeded
}

func newGuard(t *Table, e *entry, conn *connection) *guard {
	return &guard{t: t, conn: conn, uploads: &e.uploads, looking: syncx.New(1)}
}

// MayChange implements objects.Guard. A snapshot boots with a new process, so each looks once.
func (g *guard) MayChange(ctx context.Context) error {
	if g.passed.Load() {
		return nil
	}
	if err := g.look(ctx); err != nil {
		return err
	}
	if err := g.t.mayDelete(ctx, g.conn); errors.Is(err, errRestored) { // uploads need no marker
		return err
	}
	g.passed.Store(ctx.Err() == nil)
	return nil
}

// Announce implements objects.Guard.
func (g *guard) Announce(ctx context.Context, n objects.Name) error {
	c, number := &g.conn.config, backup.Number(n.ID)
	if number <= c.TakenBack.Number {
		return errors.New("the backup began before the bucket was taken back")
	}
	if err := g.look(ctx); err != nil { // first, because the new number may hide a foreign one
		return err
	}
	g.uploads.add(n)
	return g.t.announce(ctx, g.t.o.Meta, c.Store, number)
}

// Spares implements objects.Guard.
func (g *guard) Spares(n objects.Name) bool { return g.conn.config.TakenBack.spares(n) }

// announce raises a bucket's announced number.
func (t *Table) announce(ctx context.Context, d meta.Doer, id honeyant.StoreID, number uint32) error {
	all, err := setting.LoadJSON[announced](ctx, d, announcedSetting)
	if err != nil || all[id] >= number {
		return err
	}
	return setting.UpdateJSON(ctx, d, announcedSetting, func(all *announced) {
		if *all == nil {
			*all = announced{}
		}
		(*all)[id] = max((*all)[id], number)
	})
}

// lastAnnounced returns a bucket's announced number. Before the first one, any may have been used.
func (t *Table) lastAnnounced(ctx context.Context, id honeyant.StoreID) (uint32, error) {
	all, err := setting.LoadJSON[announced](ctx, t.o.Meta, announcedSetting)
	if err != nil || all[id] != 0 {
		return all[id], err
	}
	list, err := backup.Summary(ctx, t.o.Meta)
	if err != nil {
		return 0, err
	}
	return list.Last, nil
}

// look fails if the bucket has a foreign backup. All nodes then only read there, until Add.
func (g *guard) look(ctx context.Context) error {
	switch {
	case g.conn.config.Overtaken:
		return errOvertaken
	case g.fresh():
		return nil
	case g.t.o.Restoring != nil && g.t.o.Restoring():
		return errors.New("the restore or promotion has not ended yet")
	}
	if err := g.looking.Take(ctx); err != nil {
		return err
	}
	defer g.looking.Give()
	if g.fresh() {
		return nil
	}
	began := time.Now()
	number, err := g.foreignBackup(ctx)
	if err != nil {
		return err
	}
	if number == 0 {
		g.looked.Store(&began)
		return nil
	}
	g.t.o.Log.Error("a bucket has a backup that this colony has not made, so it only reads there", "bucket", g.conn.config.Name, "number", number)
	if err := g.t.amend(ctx, g.conn, func(c *Config) { c.Overtaken = true }); err != nil {
		return err
	}
	return errOvertaken
}

// fresh asks the wall clock too: the other one stands still in a snapshot with memory.
func (g *guard) fresh() bool {
	at := g.looked.Load()
	return at != nil && max(time.Since(*at), time.Since(at.Round(0))) < lookValid
}

// foreignBackup returns the number of a backup that this colony has not uploaded, or 0. Other
// incarnations are a matter for the marker.
func (g *guard) foreignBackup(ctx context.Context) (uint32, error) {
	mine, err := incarnation(ctx, g.t.o.Meta)
	if err != nil {
		return 0, err
	}
	last, err := g.t.lastAnnounced(ctx, g.conn.config.Store)
	if err != nil {
		return 0, err
	}
	for o, err := range g.conn.store.BackupsFrom(ctx, backup.FirstChunk(mine, last)) {
		if err != nil || o.ID.Incarnation() > mine {
			return 0, err
		}
		number := backup.Number(o.ID)
		if o.ID.Incarnation() < mine || number > maxNumber {
			continue
		}
		if number > last { // the leader may have announced it during the listing
			if last, err = g.t.lastAnnounced(ctx, g.conn.config.Store); err != nil {
				return 0, err
			}
		}
		if number > last || g.uploads.lacks(o.Name) {
			return number, nil
		}
	}
	return 0, nil
}

// uploads are the objects of the last backup that this process has begun in a bucket. They show a
// second colony that counts in step with this one.
type uploads struct {
	mu     sync.Mutex
	number uint32
	names  map[objects.Name]bool
}

func (u *uploads) add(n objects.Name) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if number := backup.Number(n.ID); number > u.number {
		u.number, u.names = number, map[objects.Name]bool{}
	}
	u.names[n] = true
}

// lacks reports whether an object has that backup's number, and is none of them.
func (u *uploads) lacks(n objects.Name) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.names != nil && backup.Number(n.ID) == u.number && !u.names[n]
}
