package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// markerTimeout keeps a bucket that does not answer from delaying a backup for long.
const markerTimeout = 5 * time.Second

// backupPrep does what must come before each backup of the metadata, on the leader.
type backupPrep struct {
	log     *slog.Logger
	direct  meta.Doer            // this node's own leader
	tracked func() *honeyant.Map // nil unless this node leads
	view    func() kv.Reader
	owned   func(context.Context, honeyant.StoreID) error
	pause   func(context.Context) (resume func(), err error) // the sync logs
	aside   func(use func(kv.Reader) error) error
}

// copyState passes a copy of the state to use, with all that fsync has acknowledged. It makes one
// even if a sync log cannot be replayed, because that must not cost all other files their backup.
func (b *backupPrep) copyState(ctx context.Context, use func(kv.Reader) error) error {
	var resumes []func()
	resumeAll := func() {
		for _, resume := range resumes {
			resume()
		}
	}
	defer resumeAll()
	// A log can be listed just as the pause begins. That pause lasts through the second try.
	why := errOpenLog
	for range 2 {
		resume, err := b.pause(ctx)
		if err != nil {
			why = err
			break
		}
		resumes = append(resumes, resume)
		err = b.aside(func(state kv.Reader) error {
			if open, err := meta.HasOpenLogs(state); open || err != nil {
				return cmp.Or(err, errOpenLog)
			}
			resumeAll()
			return use(state)
		})
		if !errors.Is(err, errOpenLog) {
			return err
		}
	}
	resumeAll()
	b.log.Warn("a copy of the metadata may lack the last second of a database", "error", why)
	return b.aside(use)
}

var errOpenLog = errors.New("a sync log is still open")

// prepare also looks at each bucket's marker: the backup is of no use there without it, and
// must not go into a bucket that has another owner.
func (b *backupPrep) prepare(ctx context.Context) {
	b.sealAuthority(ctx)
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	var looks sync.WaitGroup
	for _, id := range b.tracked().Buckets() {
		looks.Go(func() { _ = b.owned(ctx, id) }) // it records its finding
	}
	looks.Wait()
}

// sealAuthority stores a copy of the authority's key for each voter, learner and far node,
// encrypted with that node's key, so that a restore there can recover it (rule 33). A failure does
// not stop the backup.
func (b *backupPrep) sealAuthority(ctx context.Context) {
	if err := b.sealForAll(ctx); err != nil {
		b.log.Warn("the metadata backup lacks the authority's key; after restoring it, no machine could join", "error", err)
	}
	if err := sealAlerts(ctx, b.direct); err != nil {
		b.log.Warn("the metadata backup lacks the addresses of alerts", "error", err)
	}
}

func (b *backupPrep) sealForAll(ctx context.Context) error {
	ca, err := cluster.LoadCA(ctx, b.direct)
	if err != nil {
		return err
	}
	keys, err := meta.MemberKeys(b.view())
	m := b.tracked()
	if err != nil || m == nil {
		return err
	}
	for _, one := range m.Nodes {
		name := cluster.SettingSealed(one.ID)
		there, err := meta.Do(ctx, b.direct, &meta.GetSetting{Name: name})
		if err != nil {
			return err
		}
		keeps := one.State != honeyant.NodeRemoved && (one.Role != honeyant.RoleNone || one.Far)
		if keeps == (len(there.Value) > 0) {
			continue
		}
		put := &meta.PutSetting{Name: name}
		if keeps {
			if put.Value, err = ca.Seal(keys[one.ID]); err != nil {
				return err
			}
		}
		if _, err := meta.Do(ctx, b.direct, put); err != nil {
			return err
		}
	}
	return nil
}

// The memory of the database that a backup is read from: it is read once, in order.
const (
	asideCache    = 1 << 20
	asideMemtable = 256 << 10
)

// aside passes a hard-linked checkpoint of the state to use, so that nothing blocks. It is a
// backup.DetachableCopy.
func (d *database) aside(use func(kv.Reader) error) error {
	c := &checkpoint{d: d, path: filepath.Join(d.dir, "db-backup-"+rand.Text())} // after a crash, OpenHome removes it
	defer func() {
		if !c.kept {
			c.Drop()
		}
	}()
	if err := d.State.Checkpoint(c.path); err != nil {
		return err
	}
	return c.open(false, use)
}

// checkpoint is a copy of the state that is open only while it is read.
type checkpoint struct {
	d    *database
	path string
	kept bool
}

type openCheckpoint struct {
	kv.DB
	*checkpoint
}

// Keep implements backup.DetachableCopy.
func (c *checkpoint) Keep() backup.Saved {
	c.kept = true
	return c
}

// Read implements backup.Saved.
func (c *checkpoint) Read(use func(kv.Reader) error) error { return c.open(true, use) }

func (c *checkpoint) open(readOnly bool, use func(kv.Reader) error) error {
	o := c.d.o
	o.CacheBytes, o.MemtableBytes, o.Brief, o.ReadOnly = asideCache, asideMemtable, true, readOnly
	db, err := pebblekv.Open(c.path, o)
	if err != nil {
		return err
	}
	return errors.Join(use(openCheckpoint{db, c}), db.Close())
}

// Drop implements backup.Saved.
func (c *checkpoint) Drop() {
	if err := c.d.o.FS.RemoveAll(c.path); err != nil {
		c.d.o.Log.Warn("a copy of the metadata stays until the next start", "path", c.path, "error", err)
	}
}

// Restore implements raft.StateMachine.
func (d *database) Restore(dir string) error {
	err := d.beforeRestore()
	if err != nil {
		return err
	}
	return d.watcher.Replace(func() error { return d.State.Restore(dir) })
}

// appliedState answers reads from this replica's applied state, which is committed but may be old.
type appliedState struct{ d *database }

// Do implements meta.Doer.
func (a appliedState) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return a.d.Query(op) }
