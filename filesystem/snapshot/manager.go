package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Options configure a Manager.
type Options struct {
	Meta   meta.Doer // the leader itself, without a session
	Volume honeyant.VolumeID
	// Now is the clock for snapshot names and expiry, in the machine's time zone. Default time.Now.
	Now func() time.Time
	// MaxInodes is how many files and directories the volume may have, with all clones. By default
	// only the disk of the metadata bounds them.
	MaxInodes uint64
	// State is the leader's applied state. With it, snapshots are copy-on-write.
	State kv.Reader
	// Gone tells a restore which chunks are lost. It needs State, and may be nil.
	Gone func(*meta.ChunkInfo) bool
	// InUse keeps a scheduled snapshot from expiring for now. It may be nil.
	InUse func(ctx context.Context, name string) bool
	// Walls returns the directories that a restore must not open. It may be nil.
	Walls func(context.Context) []string
	// Mark names the extended attribute of further ones, which a restore keeps. Walls needs it.
	Mark string
	// Room tells nightly snapshots when to give way. If it is nil, none are scheduled by default.
	Room func() (Space, error)
	// Level is the format level in force. Default: the newest.
	Level func() wire.Level
}

// Manager creates, lists, expires and restores snapshots, for as long as one node leads. Safe for
// concurrent use.
type Manager struct {
	o    Options
	wake func()
	turn syncx.Turn // serializes the creation of snapshots; held across requests

	nights *nights

	mu      sync.Mutex      // guards what follows
	dir     honeyant.Ino    // the snapshot directory; 0: absent or not looked up yet
	begun   map[string]bool // directories that are about to get their record
	making  map[string]*progress
	failed  map[string]string // error of each failed snapshot, by name
	resting map[scheduled]rest
	there   []Snapshot // the ready snapshots, as of the last listing
	restore Restored
	earlier []Restored // the restores before it, for callers that have not seen their end yet
}

// progress counts what has been read or cloned of a tree.
type progress struct{ files, bytes uint64 }

func (at *progress) tell(p *worker.Pace, name string) {
	p.Progress(fmt.Sprintf("%s: %d files and directories", name, at.files), 0, 0)
}

// New makes a Manager. It does nothing until its Job runs.
func New(o Options) *Manager {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.MaxInodes = cmp.Or(o.MaxInodes, math.MaxUint64)
	if o.Level == nil {
		o.Level = func() wire.Level { return wire.Newest }
	}
	k := &Manager{o: o, turn: syncx.New(1), wake: func() {}, begun: map[string]bool{}, making: map[string]*progress{}, failed: map[string]string{}, resting: map[scheduled]rest{}}
	k.nights = &nights{k: k, planning: syncx.New(1)}
	return k
}

// JobName is the name of the Manager's job.
const JobName = "snapshots"

// Start runs the Manager's job in a worker group.
func (k *Manager) Start(ctx context.Context, g *worker.Group) error {
	k.wake = func() { _ = g.Wake(JobName) } // it fails only when the group is closed
	err := g.Start(ctx, worker.Job{Name: JobName, Every: 15 * time.Second, Backoff: 15 * time.Second, MaxBackoff: 10 * time.Minute, Run: k.step})
	if err != nil || k.o.Room == nil {
		return err
	}
	return g.Start(ctx, worker.Job{Name: Nightly, Every: time.Second, MaxBackoff: 5 * time.Second, Run: k.nights.step})
}

// The states of a snapshot.
const (
	Ready  = "ready"
	Making = "making"
	Failed = "failed"
)

// Snapshot describes one snapshot.
type Snapshot struct {
	Name     string    `json:"name"`
	Path     string    `json:"path"` // of the tree, from the volume's root: "/photos"
	State    string    `json:"state"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`
	Files    uint64    `json:"files"` // including directories
	Bytes    uint64    `json:"bytes"` // total file size, mostly shared with the live files
	Schedule string    `json:"schedule,omitempty"`
	// Mixed lists up to maxMixed files that changed too fast to be captured at one moment.
	Mixed []string `json:"mixed,omitempty"`
	Error string   `json:"error,omitempty"`

	// From is the path to copy the tree from, if it differs from Path.
	From string `json:"from,omitempty"`
}

const (
	maxName   = 200
	maxMixed  = 20
	maxFailed = 100

	// recordAttr is the extended attribute that holds a Snapshot as JSON.
	recordAttr = record.XattrSnapshot

	makingPrefix = ".making-" // names a snapshot that is being created
	gonePrefix   = ".gone-"   // names one that is being deleted
)

// CheckName returns an error if name is not valid for a snapshot.
func CheckName(name string) error {
	if len(name) > maxName {
		return honeyant.E("", honeyant.Invalid, "", fmt.Errorf("the name of a snapshot may have %d bytes; choose a shorter one", maxName))
	}
	if name == "" || name[0] == '.' || strings.ContainsAny(name, "/@\x00\n") {
		return honeyant.E("", honeyant.Invalid, name, errors.New("the name of a snapshot has no / and no @, and does not begin with a dot"))
	}
	return nil
}

// clean returns a path in its stored form: one leading slash and no empty components. It undoes
// the escapes of a request.
func clean(path string) string { return "/" + strings.Join(split(parse.UnescapePath(path)), "/") }

// inSnapshots reports whether a clean path lies in the snapshot directory.
func inSnapshots(path string) bool {
	return strings.HasPrefix(path+"/", "/"+honeyant.SnapshotDir+"/")
}

func split(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(s string) bool { return s == "" })
}

// defaultName builds a snapshot name from the components of path, followed by rest.
func defaultName(path, rest string) string {
	name := strings.Join(append(split(path), rest), "-")
	name = strings.Map(func(r rune) rune {
		if r == '@' || r < ' ' {
			return '_'
		}
		return r
	}, name)
	if len(name) > 150 {
		name = name[len(name)-150:]
		name = strings.ToValidUTF8(name, "")
	}
	return strings.TrimLeft(name, ".") // such names are the job's own
}

// Create requests a snapshot of a tree or a file, which the job then builds. It returns Exist if
// the name is taken.
func (k *Manager) Create(ctx context.Context, path, name string) (Snapshot, error) {
	s := Snapshot{Name: name, Path: clean(path)}
	if name == "" {
		s.Name = defaultName(s.Path, k.o.Now().Format("2006-01-02-150405"))
	}
	err := CheckName(s.Name)
	if err == nil {
		var a honeyant.Attr
		if a, err = k.walk(ctx, s.Path); err == nil && a.Ino.InSnapshot() && !inSnapshots(s.Path) {
			err = honeyant.E("", honeyant.Invalid, s.Path, errors.New("snapshots do not include the trash"))
		}
	}
	if err == nil {
		s, err = k.begin(ctx, s)
	}
	if err == nil {
		k.wake()
	}
	return s, err
}

// begin durably records the request for a snapshot.
func (k *Manager) begin(ctx context.Context, s Snapshot) (Snapshot, error) {
	s.Began, s.State = k.o.Now(), Making
	if err := checkRecordable(s.Path, 1); err != nil {
		return s, err
	}
	home, err := k.home(ctx, true)
	if err != nil {
		return s, err
	}
	if inSnapshots(s.Path) {
		return s, honeyant.E("", honeyant.Invalid, s.Path, errors.New("snapshots of snapshots are not made"))
	}
	if _, err := k.lookup(ctx, home, s.Name); !errors.Is(err, honeyant.NotExist) {
		if err == nil {
			err = honeyant.E("", honeyant.Exist, s.Name, errors.New("there is a snapshot of that name; `honeyant snapshot ls` lists them"))
		}
		return s, err
	}
	k.mu.Lock()
	delete(k.failed, s.Name)
	k.mu.Unlock()
	_, err = k.top(ctx, home, &s)
	if errors.Is(err, honeyant.Exist) {
		err = honeyant.E("", honeyant.Exist, s.Name, errors.New("it is being made already"))
	}
	return s, err
}

// top creates the hidden directory in which a snapshot is built, and writes its record. The job
// deletes directories without a record, so k.begun protects this one in between.
func (k *Manager) top(ctx context.Context, home honeyant.Ino, s *Snapshot) (honeyant.Ino, error) {
	name := makingPrefix + s.Name
	mark := func(begun bool) {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.begun[name] = begun
		if !begun {
			delete(k.begun, name)
		}
	}
	mark(true)
	defer mark(false)
	made, err := meta.Do(ctx, k.o.Meta, &meta.Make{Volume: k.o.Volume, Parent: home, Name: name, Mode: honeyant.ModeDir | 0o755, Exclusive: true})
	if err != nil {
		return 0, err
	}
	return made.Attr.Ino, k.record(ctx, made.Attr.Ino, s)
}

// beginning reports whether a directory is about to get its record.
func (k *Manager) beginning(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.begun[name]
}

func (k *Manager) record(ctx context.Context, top honeyant.Ino, s *Snapshot) error {
	raw, err := json.Marshal(s.escaped())
	if err == nil {
		_, err = meta.Do(ctx, k.o.Meta, &meta.SetXattr{Volume: k.o.Volume, Ino: top, Name: recordAttr, Value: raw})
	}
	return err
}

// settingHome is the setting that holds the snapshot directory's inode number. Looking it up by
// name would recall the lease on the root, even from a colony's only node.
const settingHome = "snapshot_dir"

// home returns the snapshot directory. If there is none yet, it creates it if create is set, and
// returns NotExist otherwise.
func (k *Manager) home(ctx context.Context, create bool) (honeyant.Ino, error) {
	k.mu.Lock()
	ino := k.dir
	k.mu.Unlock()
	if ino != 0 {
		return ino, nil
	}
	r, err := meta.Do(ctx, k.o.Meta, &meta.GetSetting{Name: settingHome})
	switch {
	case err != nil:
		return 0, err
	case len(r.Value) > 0:
		n, err := strconv.ParseUint(string(r.Value), 10, 64)
		if err != nil {
			return 0, honeyant.E("snapshot.Home", honeyant.Corrupt, settingHome, err)
		}
		ino = honeyant.Ino(n)
	case !create:
		return 0, honeyant.E("snapshot.Home", honeyant.NotExist, "/"+honeyant.SnapshotDir, nil)
	default:
		if ino, err = k.makeHome(ctx); err != nil {
			return 0, err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.dir = ino
	return ino, nil
}

// makeHome creates the snapshot directory and records its number. It adopts one that an earlier
// leader created but did not record.
func (k *Manager) makeHome(ctx context.Context) (honeyant.Ino, error) {
	var a honeyant.Attr
	r, err := meta.Do(ctx, k.o.Meta, &meta.Make{Volume: k.o.Volume, Parent: honeyant.RootIno, Name: honeyant.SnapshotDir, Mode: honeyant.ModeDir | 0o755, Exclusive: true})
	if err == nil {
		a = r.Attr
	} else if errors.Is(err, honeyant.Exist) {
		a, err = k.lookup(ctx, honeyant.RootIno, honeyant.SnapshotDir)
	}
	if err == nil && !a.Ino.InSnapshot() {
		err = honeyant.E("", honeyant.Conflict, "/"+honeyant.SnapshotDir, errors.New("something of yours has the name that snapshots need; give it another one"))
	}
	if err == nil {
		_, err = meta.Do(ctx, k.o.Meta, &meta.PutSetting{Name: settingHome, Value: strconv.AppendUint(nil, uint64(a.Ino), 10)})
	}
	return a.Ino, err
}

func (k *Manager) lookup(ctx context.Context, dir honeyant.Ino, name string) (honeyant.Attr, error) {
	r, err := meta.Do(ctx, k.o.Meta, &meta.Lookup{Volume: k.o.Volume, Parent: dir, Name: name})
	if err != nil {
		return honeyant.Attr{}, err
	}
	return r.Attr, nil
}

// walk resolves a path from the root, or from the directory from if that is given.
func (k *Manager) walk(ctx context.Context, path string, from ...honeyant.Ino) (honeyant.Attr, error) {
	at := honeyant.RootIno
	if len(from) > 0 {
		at = from[0]
	}
	r, err := meta.Do(ctx, k.o.Meta, &meta.GetAttr{Volume: k.o.Volume, Ino: at})
	if err != nil {
		return honeyant.Attr{}, err
	}
	a := r.Attr
	for _, name := range split(path) {
		if a, err = k.lookup(ctx, a.Ino, name); err != nil {
			if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.NotDir) {
				err = honeyant.E("", honeyant.NotExist, path, nil)
			}
			return a, err
		}
	}
	return a, nil
}

// entries lists a directory.
func (k *Manager) entries(ctx context.Context, dir honeyant.Ino, each func(meta.DirEntry) error) error {
	op := &meta.ReadDir{Volume: k.o.Volume, Dir: dir}
	for {
		r, err := meta.Do(ctx, k.o.Meta, op)
		if err != nil {
			return err
		}
		for _, e := range r.Entries {
			op.Cookie, op.After = e.Cookie, e.Name
			if err := each(e); err != nil {
				return err
			}
		}
		if r.EOF || len(r.Entries) == 0 {
			return nil
		}
	}
}

// A found is a snapshot's directory with its record.
type found struct {
	Snapshot
	ino  honeyant.Ino
	name string // of the directory
}

// mostListings bounds the tries at a whole list. Each snapshot that becomes ready or goes meanwhile
// can spoil one.
const mostListings = 10

// all lists the snapshots, oldest first, including those being created or deleted.
func (k *Manager) all(ctx context.Context) (home honeyant.Ino, list []found, err error) {
	home, err = k.home(ctx, false)
	if errors.Is(err, honeyant.NotExist) {
		return 0, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	vanished := false
	read := func(e meta.DirEntry) error {
		f := found{ino: e.Ino, name: e.Name}
		r, err := meta.Do(ctx, k.o.Meta, &meta.GetXattr{Volume: k.o.Volume, Ino: e.Ino, Name: recordAttr})
		switch {
		case errors.Is(err, honeyant.Stale): // deleted just now, or a placeholder whose view has come
			vanished = true
			return nil
		case errors.Is(err, honeyant.NoAttr): // interrupted during begin, or during deletion
		case err != nil:
			return err
		default:
			if err := json.Unmarshal(r.Value, &f.Snapshot); err != nil {
				return honeyant.E("snapshot.List", honeyant.Corrupt, e.Name, err)
			}
			f.unescape()
		}
		list = append(list, f)
		return nil
	}
	for range mostListings {
		list, vanished = nil, false
		err = k.entries(ctx, home, read)
		if err != nil || !vanished {
			break
		}
	}
	slices.SortFunc(list, func(a, b found) int {
		return cmp.Or(a.Began.Compare(b.Began), strings.Compare(a.Name, b.Name))
	})
	if err != nil {
		return 0, nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.there = nil
	for _, f := range list {
		if f.ready() {
			k.there = append(k.there, f.Snapshot)
		}
	}
	return home, list, nil
}

// ready reports whether the snapshot is complete.
func (f *found) ready() bool { return f.Name != "" && f.name == f.Name }

// There returns the ready snapshots as of the last listing, oldest first. It makes no requests.
func (k *Manager) There() []Snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.there
}

// List returns the snapshots, oldest first, including those being created. Failed ones come last.
func (k *Manager) List(ctx context.Context) ([]Snapshot, error) {
	_, all, err := k.all(ctx)
	if err != nil {
		return nil, err
	}
	list := []Snapshot{}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, f := range all {
		switch {
		case strings.HasPrefix(f.name, gonePrefix) || f.Name == "":
			continue
		case strings.HasPrefix(f.name, makingPrefix):
			f.State = Making
			if p := k.making[f.Name]; p != nil {
				f.Files, f.Bytes = p.files, p.bytes
			}
		default:
			f.State = Ready
		}
		list = append(list, f.Snapshot)
	}
	for _, name := range slices.Sorted(maps.Keys(k.failed)) {
		if !slices.ContainsFunc(list, func(s Snapshot) bool { return s.Name == name }) {
			list = append(list, Snapshot{Name: name, State: Failed, Error: k.failed[name]})
		}
	}
	return list, nil
}

// Remove deletes a snapshot. It disappears at once, and its space is freed in the background.
func (k *Manager) Remove(ctx context.Context, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	k.mu.Lock()
	_, failed := k.failed[name]
	delete(k.failed, name)
	k.mu.Unlock()
	home, all, err := k.all(ctx)
	if err != nil {
		return err
	}
	for _, f := range all {
		switch f.name {
		case name:
			return k.discard(ctx, home, name)
		case makingPrefix + name:
			return honeyant.E("", honeyant.Conflict, name, errors.New("it is being made; it can be removed when it is ready"))
		}
	}
	if failed {
		return nil
	}
	return honeyant.E("", honeyant.NotExist, name, errors.New("no such snapshot; `honeyant snapshot ls` lists them"))
}

// discard renames an entry of the snapshot directory so that the job deletes it.
func (k *Manager) discard(ctx context.Context, home honeyant.Ino, name string) error {
	gone := fmt.Sprintf("%s%d-%.200s", gonePrefix, k.o.Now().UnixNano(), strings.ToValidUTF8(name, ""))
	_, err := meta.Do(ctx, k.o.Meta, &meta.Rename{Volume: k.o.Volume, OldParent: home, OldName: name, NewParent: home, NewName: gone, NoReplace: true})
	if err == nil {
		k.wake()
	}
	return err
}
