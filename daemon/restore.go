package daemon

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/retention"
)

// Search lists the places to search for backups.
type Search struct {
	Dir     string   // of a node whose daemon is stopped; "": only Stores
	Stores  []string // directories of stores besides that node's own
	KeyFile string   // unlocks the stores; default: the key_file of Dir
	Parts   Parts

	Progress backup.Progress  // may be nil
	Backup   *api.BackupFound // the one to restore; nil: the newest complete one
	At       time.Time        // find only what restores that time or an earlier one; zero: all
}

// opened is a search with its stores open.
type opened struct {
	stores  []*chunk.Store
	found   []*backup.Found
	highest uint32 // incarnation that any of the stores or backups knows
}

// open opens all stores and looks through them. Kinds: Conflict (a daemon uses one), Invalid, those
// of the disk.
func (s *Search) open(own []config.Store) (*opened, error) {
	o := &opened{}
	paths := s.Stores
	for _, c := range own {
		paths = append(paths, c.Path)
	}
	if len(paths) == 0 {
		return nil, honeyant.E("node.FindBackups", honeyant.Invalid, s.Dir, errors.New("no store to search; name store directories, such as DIR/store"))
	}
	key, err := loadKey(s.KeyFile)
	if err != nil {
		return nil, err
	}
	var from []backup.Store
	for _, path := range paths {
		s.tell("searching "+path, 0, 0)
		fs, err := s.Parts.Disk(path)
		if err == nil {
			var one *chunk.Store
			if one, err = chunk.Open(fs, chunk.Options{Key: key}); err == nil {
				o.stores, from = append(o.stores, one), append(from, one)
				o.highest = max(o.highest, one.Incarnation())
			}
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("store %s: %w", path, err), o.close())
		}
	}
	o.found = backup.Find(from)
	for _, f := range o.found {
		o.highest = max(o.highest, f.Holds.Incarnation)
	}
	if o.found, err = backup.AsOf(o.found, s.At); err != nil {
		return nil, errors.Join(err, o.close())
	}
	return o, nil
}

func (s Search) tell(stage string, done, total uint64) {
	if s.Progress != nil {
		s.Progress(stage, done, total)
	}
}

func (o *opened) close() error {
	var faults []error
	for _, s := range o.stores {
		faults = append(faults, s.Close())
	}
	return errors.Join(faults...)
}

// newest returns the newest complete backup, or only the one that is wanted.
func (o *opened) newest(want *api.BackupFound) (*backup.Found, error) {
	for _, f := range o.found {
		if f.Missing == 0 && (want == nil || want.Number == f.Number && want.Incarnation == f.Holds.Incarnation) {
			return f, nil
		}
	}
	why := "none of these stores holds a backup of the metadata"
	if len(o.found) > 0 {
		why = "every backup in these stores lacks parts: name the stores of other machines too"
	}
	return nil, honeyant.E("node.FindBackups", honeyant.NotExist, "", errors.New(why))
}

// FindBackups looks for backups of the metadata in stores alone, and reads each one that is whole,
// newest first.
func FindBackups(s Search) ([]api.BackupFound, error) { return s.find(false) }

// FindNewestBackup is FindBackups that ends with the first backup that can be read.
func FindNewestBackup(s Search) ([]api.BackupFound, error) { return s.find(true) }

func (s Search) find(one bool) ([]api.BackupFound, error) {
	s.Parts = s.Parts.withDefaults()
	var own []config.Store
	if s.Dir != "" {
		dir, err := config.OpenDir(s.Dir)
		if err != nil {
			return nil, err
		}
		defer dir.Close()
		c, err := config.Load(s.Dir)
		if err != nil {
			return nil, err
		}
		own, s.KeyFile = c.Stores, cmp.Or(s.KeyFile, c.KeyFile)
	}
	o, err := s.open(own)
	if err != nil {
		return nil, err
	}
	return s.verify(o.found, one), o.close()
}

// VerifyBackups describes backups, and reads those that are complete.
func VerifyBackups(found []*backup.Found) []api.BackupFound { return Search{}.Verify(found) }

// Verify is VerifyBackups with the search's Progress.
func (s Search) Verify(found []*backup.Found) []api.BackupFound { return s.verify(found, false) }

func (s Search) verify(found []*backup.Found, one bool) []api.BackupFound {
	list, counted := []api.BackupFound{}, one // a restore counts the state itself
	for _, f := range found {
		this := backupFound(f)
		if f.Missing == 0 {
			err := f.Check(s.Progress)
			if err == nil && !counted && f.Base != 0 {
				err = telling(s.Progress, "counting the newest backup", f, f.Read)(func(_, _ []byte) error { return nil })
			}
			this.Incomplete = retention.HasOwnGap(f.Gaps(), f.Number)
			if this.Verified = err == nil; err != nil {
				this.Fault = err.Error()
			}
		}
		if list, counted = append(list, this), counted || this.Verified; one && this.Verified {
			break
		}
	}
	return list
}

// pairs hands out the keys and values of a state.
type pairs = func(put func(key, value []byte) error) error

// telling reports how much of a backup's state has been read.
func telling(progress backup.Progress, stage string, f *backup.Found, read pairs) pairs {
	if progress == nil {
		return read
	}
	return func(put func(key, value []byte) error) error {
		var done, told uint64
		return read(func(key, value []byte) error {
			if done += uint64(len(key) + len(value)); told == 0 || done-told >= fillBatch {
				told = done
				progress(stage, done, f.Holds.Bytes)
			}
			return put(key, value)
		})
	}
}

const stageRestoring = "restoring the metadata"

func backupFound(f *backup.Found) api.BackupFound {
	return api.BackupFound{Cluster: f.Holds.Cluster, Incarnation: f.Holds.Incarnation, Number: f.Number, Made: f.Made,
		Inodes: f.Holds.Inodes, Chunks: f.Holds.Chunks, Bytes: int64(f.Length), Parts: len(f.Parts), Missing: f.Missing, Kept: f.Kept}
}

// Restore loads the newest complete backup from the node's own stores and s.Stores, and makes the
// node the only voter of a new incarnation, like Promote (rules 4, 6). The daemon must be stopped.
// Existing metadata is kept under names with ".lost-". Nothing changes until the whole backup has
// been read, and an interrupted Restore can be repeated. Kinds: NotExist (no complete backup),
// Invalid (another cluster's), Corrupt, Conflict (the daemon is running).
func Restore(s Search) (api.BackupFound, error) {
	s.Parts = s.Parts.withDefaults()
	r := newRestoring(s.Parts)
	fail := func(err error) (api.BackupFound, error) { return api.BackupFound{}, err }
	var err error
	if r.dir, err = config.OpenDir(s.Dir); err != nil {
		return fail(err)
	}
	defer r.dir.Close()
	c, err := config.Load(s.Dir)
	if err != nil {
		return fail(err)
	}
	s.KeyFile = cmp.Or(s.KeyFile, c.KeyFile)
	if r.id, err = r.parts.unlock(r.dir); err != nil {
		return fail(err)
	}
	o, err := s.open(c.Stores)
	if err != nil {
		return fail(err)
	}
	from, err := o.newest(s.Backup)
	if err == nil {
		err = r.run(s, from, o)
	}
	if err = errors.Join(err, o.close()); err != nil {
		return fail(err)
	}
	done := backupFound(from)
	done.Verified, done.Report = true, r.report
	return done, nil
}

// restoring is a Restore in progress.
type restoring struct {
	parts Parts
	dir   *config.Dir
	id    *cluster.Identity
	stamp string

	report *api.RestoreReport
}

func newRestoring(parts Parts) *restoring {
	return &restoring{parts: parts, stamp: ".lost-" + time.Now().UTC().Format("20060102-150405.000")}
}

// run restores in durable steps, so that a start or retry can continue from any of them. It unpacks
// the backup, writes the marker, moves the old log and then the old state aside (a log never exists
// without its state), moves the new state into place, and installs the log from raft.Restore.
func (r *restoring) run(s Search, from *backup.Found, o *opened) error {
	if err := r.checkCluster(s.Dir, from); err != nil {
		return err
	}
	if err := r.unpack(telling(s.Progress, stageRestoring, from, r.whole(from))); err != nil {
		return err
	}
	err := r.amend(func(db offline) error {
		ctx := context.Background() // nothing here waits
		err := spareLaterBackups(ctx, db)
		if err == nil {
			err = unsealAlerts(ctx, db)
		}
		r.report = (&restoreCheck{offline: db, self: r.id.Self(), tell: s.tell, stores: o.stores}).run(ctx)
		return err
	})
	if err != nil {
		return err
	}
	return r.install(s.Dir, r.id.Self(), r.nextIncarnation(s.Dir, o.highest), from.Made)
}

// spareLaterBackups keeps the restored colony from deleting in its far places and buckets, until a
// person accepts the restore. Any of them may have a later backup, which shares data with this one.
func spareLaterBackups(ctx context.Context, db offline) error {
	r, err := meta.Do(ctx, db, &meta.ListNodes{})
	if err != nil {
		return err
	}
	var stores []honeyant.StoreID
	for _, s := range r.Map.Stores {
		if s.State != honeyant.StoreRemoved && (s.Far || s.IsBucket()) {
			stores = append(stores, s.ID)
		}
	}
	if len(stores) == 0 || wire.LevelOf(&r.Map) < feature.KeptPoints {
		return nil
	}
	return retention.SetOrigin(ctx, db, r.Map.Incarnation, stores)
}

func (r *restoring) checkCluster(path string, from *backup.Found) error {
	if from.Holds.Cluster != r.id.Cluster() {
		return honeyant.E("node.Restore", honeyant.Invalid, path, fmt.Errorf("the backup belongs to colony %s, and this machine to %s; restore on an empty machine, or with a new --dir", from.Holds.Cluster, r.id.Cluster()))
	}
	return nil
}

func (r *restoring) unpacked() string { return r.dir.Meta() + ".restoring" }

// unpack builds the new state beside the old one.
func (r *restoring) unpack(records func(func(key, value []byte) error) error) error {
	fresh := r.unpacked()
	if err := r.parts.FS.RemoveAll(fresh); err != nil { // of one that was interrupted
		return honeyant.E("node.Restore", honeyant.Internal, fresh, err)
	}
	return fill(fresh, pebblekv.Options{FS: r.parts.FS, Log: slog.New(slog.DiscardHandler)}, records)
}

// nextIncarnation returns one above highest and above all that this node knows.
func (r *restoring) nextIncarnation(path string, highest uint32) uint32 {
	if m, err := cluster.LoadMap(r.dir.MapFile()); err == nil && m != nil {
		highest = max(highest, m.Incarnation)
	}
	later, _ := supersededBy(path)
	highest = max(highest, later)
	if already, err := promotedTo(path); err == nil && already > highest {
		highest = already - 1 // of a restore that was interrupted
	}
	return highest + 1
}

// install puts the unpacked state in place, with a log of which self is the only voter.
func (r *restoring) install(path string, self honeyant.NodeID, to uint32, made time.Time) error {
	log := slog.New(slog.DiscardHandler)
	if err := noteOffline(r.parts.FS, path, backTo(self, made)); err != nil {
		return err
	}
	// From here on the node raises the incarnation before it serves.
	if err := markPromoted(path, to); err != nil {
		return err
	}
	for _, old := range []string{r.dir.Raft(), r.dir.Meta()} {
		if _, err := r.parts.FS.Stat(old); err != nil {
			continue // it is lost, which is why we are here
		}
		if err := r.rename(old, old+r.stamp); err != nil {
			return err
		}
	}
	// These are about the old metadata. The next start would move the restored one aside for them.
	h := &nodeDir{path: path}
	if err := errors.Join(h.unmark(supersededFile), h.unmark(damagedFile)); err != nil {
		return err
	}
	if err := r.rename(r.unpacked(), r.dir.Meta()); err != nil {
		return err
	}
	db, err := openDatabase(r.parts.FS, r.dir.Meta(), config.PoolsFor(0), log)
	if err != nil {
		return err
	}
	err = raft.Restore(raft.Options{Dir: r.dir.Raft(), Self: self, FSM: db, FS: r.parts.FS, Log: log}, uint64(to))
	return errors.Join(err, db.Flush(), db.Close())
}

// rename durably renames a directory.
func (r *restoring) rename(from, to string) error {
	err := r.parts.FS.Rename(from, to)
	if err == nil {
		err = fsutil.Sync(r.parts.FS.OpenDir(r.parts.FS.PathDir(to)))
	}
	if err != nil {
		return honeyant.E("node.Restore", honeyant.Internal, from, err)
	}
	return nil
}

// whole yields the backup's records and then the secret settings. Those come from the old metadata
// if it is readable, or else from the authority's key that the backup has sealed for this node.
func (r *restoring) whole(from *backup.Found) func(func(key, value []byte) error) error {
	return func(put func(key, value []byte) error) error {
		secrets := r.secrets()
		sealed := meta.SettingKey(cluster.SettingSealed(r.id.Self()))
		err := from.Read(func(key, value []byte) error {
			if len(secrets) == 0 && bytes.Equal(key, sealed) {
				if keyPEM, err := r.id.Unseal(value); err == nil { // else the colony goes on without
					secrets = append(secrets, [2][]byte{meta.SettingKey(cluster.SettingCAKey), keyPEM})
				}
			}
			return put(key, value)
		})
		for _, pair := range secrets {
			if err == nil {
				err = put(pair[0], pair[1])
			}
		}
		return err
	}
}

// secrets are the settings that no backup has, from the metadata that were here, if these can be
// read; else nil.
func (r *restoring) secrets() (pairs [][2][]byte) {
	for _, path := range r.kept() {
		_, db, err := pebblekv.OpenHome(path, pebblekv.Options{FS: r.parts.FS, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			continue
		}
		pairs = nil
		err = meta.Secrets(db, func(key, value []byte) error {
			pairs = append(pairs, [2][]byte{append([]byte(nil), key...), append([]byte(nil), value...)})
			return nil
		})
		if errors.Join(err, db.Close()) == nil && len(pairs) > 0 {
			return pairs
		}
	}
	return nil
}

// kept are the directories of metadata that are here, the present one first.
func (r *restoring) kept() []string {
	fs, present := r.parts.FS, r.dir.Meta()
	var list []string
	names, err := fs.List(fs.PathDir(present))
	if err != nil {
		return nil
	}
	for _, name := range names {
		if name == fs.PathBase(present) {
			list = append([]string{present}, list...)
		} else if strings.HasPrefix(name, fs.PathBase(present)+".lost-") {
			list = append(list, fs.PathJoin(fs.PathDir(present), name))
		}
	}
	return list
}

// fillBatch is how many bytes go into the database at once.
const fillBatch = 512 << 10

// fill durably creates a database in dir from the records of read.
func fill(dir string, o pebblekv.Options, read func(func(key, value []byte) error) error) error {
	_, db, err := pebblekv.OpenHome(dir, o)
	if err != nil {
		return err
	}
	batch := &kv.Batch{}
	put := func(key, value []byte) error {
		batch.Put(append([]byte(nil), key...), append([]byte(nil), value...))
		if batch.Size() < fillBatch {
			return nil
		}
		err := db.Apply(batch)
		batch.Reset()
		return err
	}
	err = read(put)
	if err == nil {
		err = db.Apply(batch)
	}
	if err == nil {
		err = db.Flush()
	}
	return errors.Join(err, db.Close())
}
