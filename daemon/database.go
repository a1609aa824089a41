package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// database is the metadata state on this node's disk: a pebblekv.Home that a snapshot from the
// leader can replace.
//
// It implements raft.StateMachine over meta.State.
type database struct {
	dir string
	o   pebblekv.Options
	*meta.State
	mirrorKey  []byte
	mirrorSaid bool // what is being applied tells how the mirror stands; for the goroutine of Apply

	db     atomic.Pointer[pebblekv.DB] // the one in force
	failed atomic.Pointer[func(error)] // told when it fails

	watcher backup.Watcher
	replica *consistency.Replica // nil if no node runs on this database

	policies atomic.Uint64 // changes of them that were applied
	files    atomic.Uint64 // likewise of files
	checking sync.Mutex    // held by Check, whose copy has one place

	room func() (full, tight bool) // of the disk; nil: unknown
}

// DatabaseFailed passes Pebble's failure on to whoever watches the state.
func (d *database) DatabaseFailed(err error) {
	if f := d.failed.Load(); f != nil {
		(*f)(err)
	}
}

// openDatabase opens the state in dir, or begins an empty one.
func openDatabase(fs vfs.FS, dir string, pools config.Pools, log *slog.Logger) (*database, error) {
	d := &database{dir: dir, mirrorKey: meta.SettingKey(settingMirror), o: pebblekv.Options{CacheBytes: pools.PebbleCache, MemtableBytes: uint64(pools.PebbleMemtable), FS: fs, Log: log}}
	o := d.o
	o.Owner = d
	home, db, err := pebblekv.OpenHome(dir, o)
	if err != nil {
		return nil, err
	}
	d.db.Store(db)
	adopt := func(from string) (kv.DB, error) {
		db, err := home.Adopt(from)
		if err != nil {
			return nil, err
		}
		d.db.Store(db)
		return d.watcher.Wrap(db), nil
	}
	if d.State, err = meta.OpenState(d.watcher.Wrap(db), meta.StateOptions{Reopen: adopt, Applied: d.watch}); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if err := d.understood(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if err := db.Convert(d.Level()); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// onFailure has f told when the database fails, or has failed. f must not block.
func (d *database) onFailure(f func(error)) {
	d.failed.Store(&f)
	if err := d.failure(); err != nil {
		f(err)
	}
}

// failure returns the error that made the database fail, or nil.
func (d *database) failure() error { return d.db.Load().Err() }

// verify reads all of the state. Corrupt: it is damaged.
func (d *database) verify(pace pebblekv.Pace) error { return d.db.Load().Verify(pace) }

// featureLevel is the highest level of formats that this program knows (rule 34).
const featureLevel = meta.FeatureLevel

// understood rejects metadata of an unknown format level. This node could follow them, but might be
// elected leader (rule 34).
func (d *database) understood() error {
	reply, err := d.Query(&meta.ListNodes{})
	if err != nil {
		return err
	}
	if r, ok := reply.(*meta.MapReply); ok {
		return known(d.dir, wire.LevelOf(&r.Map))
	}
	return nil
}

// known refuses a colony whose formats this program does not know.
func known(where string, l wire.Level) error {
	if l <= wire.Newest {
		return nil
	}
	return honeyant.E("node.Open", honeyant.Unsupported, where, fmt.Errorf("the colony uses format level %d, and this honeyant supports up to %d: install a newer one, as on the other machines", l, wire.Newest))
}

// Apply implements raft.StateMachine. The mirror's status is durable in the state on return,
// because promotion shows it before the log is replayed (rule 3).
func (d *database) Apply(index, term uint64, cmd []byte) (any, error) {
	d.mirrorSaid = false
	result, err := d.State.Apply(index, term, cmd)
	if err == nil && d.mirrorSaid {
		err = d.State.Flush()
	}
	if err == nil && d.replica != nil {
		err = d.tellReplica(cmd, result)
	}
	return result, err
}

// tellReplica passes marks, epochs and missed batches on to the comparisons.
func (d *database) tellReplica(cmd []byte, result any) error {
	if result == any(honeyant.Superseded) && d.Position().Misses(cmd) {
		d.replica.Missed(d.Position())
	}
	if _, opened := result.(meta.EpochOpened); opened {
		d.replica.Opened()
	}
	at, marked := result.(meta.Position)
	if !marked {
		return nil
	}
	snapshot, err := d.db.Load().Snapshot()
	if err == nil {
		d.replica.Marked(at, snapshot)
	}
	return err
}

// Close closes the database after its last reader finishes.
func (d *database) Close() error {
	if d.replica != nil {
		d.replica.Drop()
	}
	return d.State.Close()
}

func (d *database) watch(b *kv.Batch) {
	for _, change := range b.Changes() {
		d.mirrorSaid = d.mirrorSaid || bytes.Equal(change.Key, d.mirrorKey)
		if meta.ChangesPolicy(&change) {
			d.policies.Add(1)
		}
		if meta.ChangesFiles(&change) || registrar.ChangesEntry(&change) {
			d.files.Add(1)
		}
	}
}

// PolicyChanges counts the changes of policies that were applied.
func (d *database) PolicyChanges() uint64 { return d.policies.Load() }

// applied returns the log index of this node's metadata.
func (d *database) applied() uint64 {
	index, _ := d.AppliedIndex() // it is in memory
	return index
}
