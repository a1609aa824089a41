// Package exports keeps the list of directories that a node offers over NFS and SMB. It runs the
// NFS server and its listeners while there are any, and writes Samba's sections.
package exports

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/nfs"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// Protocols of an export.
const (
	NFS = "nfs"
	SMB = "smb"
)

const (
	fileName   = "exports.json"
	maxExports = 256
	// changeDeadline bounds adding, removing and restoring exports, which wait for the colony.
	changeDeadline = 30 * time.Second
	retryPause     = time.Second
)

// Options are the parts of the node that exports need.
type Options struct {
	Dir     string
	Log     *slog.Logger
	Address func() string                             // host:port at which other nodes reach this one
	Locate  func(path string) (rel string, err error) // from a path on a mount to that in the volume
	Volume  func(context.Context) (*vfs.Volume, error)
	Server  func(context.Context, *vfs.Volume) (*nfs.Server, error)
}

// entry is an export as it is stored.
type entry struct {
	api.Export
	Root honeyant.Ino `json:"root"`

	served  *nfs.Export // nil: not yet
	problem string
}

// Table is the exports of a node. Safe for concurrent use.
type Table struct {
	o    Options
	ctx  context.Context // ends with Close
	stop context.CancelFunc

	changed chan struct{} // wakes OfferSnapshots

	changing   syncx.Turn // guards what follows
	unreadable error      // why the file must not be overwritten
	listeners  map[string]*listener

	mu      sync.Mutex // held too to change what follows, so either suffices to look
	entries []entry
	server  *nfs.Server
	volume  *vfs.Volume
}

// Open reads the node's exports. Restore serves them.
func Open(o Options) *Table {
	t := &Table{o: o, changing: syncx.New(1), listeners: map[string]*listener{}, changed: make(chan struct{}, 1)}
	t.ctx, t.stop = context.WithCancel(context.Background())
	data, err := os.ReadFile(t.file())
	if err == nil {
		err = json.Unmarshal(data, &t.entries)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.entries, t.unreadable = nil, fmt.Errorf("cannot read %s; repair or delete it and restart the daemon: %w", t.file(), err)
		o.Log.Error("nothing is exported", "error", t.unreadable)
	}
	return t
}

func (t *Table) file() string { return filepath.Join(t.o.Dir, fileName) }

// change lets edit return a new list, and serves that.
func (t *Table) change(ctx context.Context, edit func(context.Context, []entry) ([]entry, error)) error {
	ctx, cancel := context.WithTimeout(ctx, changeDeadline)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	if err := t.changing.Take(ctx); err != nil {
		return honeyant.E("exports.Change", honeyant.Unavailable, "", err)
	}
	defer t.changing.Give()
	if err := errors.Join(t.unreadable, t.ctx.Err()); err != nil {
		return err
	}
	list, err := edit(ctx, slices.Clone(t.entries))
	if err == nil {
		t.mu.Lock()
		t.entries = list
		t.mu.Unlock()
	}
	t.publish()
	select {
	case t.changed <- struct{}{}:
	default:
	}
	return err
}

// Restore serves the stored exports. It keeps trying: the colony or an address may come later.
func (t *Table) Restore(ctx context.Context) {
	_ = t.change(ctx, t.renewSections) // it fails only as the next change does
	for {
		missing := false
		err := t.change(ctx, func(ctx context.Context, list []entry) ([]entry, error) {
			for i := range list {
				if e := &list[i]; e.Protocol == NFS && e.served == nil {
					if err := t.prepare(ctx, e); err != nil {
						if e.problem == "" {
							t.o.Log.Warn("cannot export yet", "path", e.Path, "error", err)
						}
						missing, e.problem = true, honeyant.Plain(err)
					}
				}
			}
			return list, nil
		})
		if !missing && !errors.Is(err, honeyant.Unavailable) || wait.For(ctx, retryPause) != nil {
			return
		}
	}
}

// renewSections writes Samba's files again, since an older version may have written them.
func (t *Table) renewSections(_ context.Context, list []entry) ([]entry, error) {
	for file, shares := range sections(list) {
		if err := renewShares(file, shares); err != nil {
			t.o.Log.Warn("cannot update the sections for Samba", "file", file, "error", err)
		}
	}
	return list, nil
}

// sections returns the SMB shares by their file.
func sections(list []entry) map[string][]smbShare {
	files := map[string][]smbShare{}
	for _, e := range list {
		if e.SMBConfig != "" {
			files[e.SMBConfig] = append(files[e.SMBConfig], e.share())
		}
	}
	return files
}

// Add exports a directory, or changes its export.
func (t *Table) Add(ctx context.Context, req api.Export) (api.ExportStatus, error) {
	e := entry{Export: req}
	err := t.change(ctx, func(ctx context.Context, list []entry) ([]entry, error) {
		if err := t.complete(ctx, &e); err != nil {
			return nil, err
		}
		list = slices.DeleteFunc(list, func(old entry) bool {
			return old.Protocol == e.Protocol && (old.Path == e.Path || old.Root == e.Root || e.Protocol == NFS && old.Name == e.Name)
		})
		if err := fits(&e, list); err != nil {
			return nil, refuse(e.Path, err)
		}
		if e.Protocol == NFS {
			if err := t.prepare(ctx, &e); err != nil {
				return nil, err
			}
		}
		list = append(list, e)
		return list, t.store(list, e.Protocol == SMB)
	})
	if err != nil {
		return api.ExportStatus{}, err
	}
	t.o.Log.Info("exported", "protocol", e.Protocol, "path", e.Path, "to", e.To)
	return t.describe(&e), nil
}

// Remove ends the exports of req.Path, over req.Protocol if that is set, and returns them.
func (t *Table) Remove(ctx context.Context, req api.Export) (removed []api.Export, err error) {
	err = t.change(ctx, func(_ context.Context, list []entry) ([]entry, error) {
		smb := false
		list = slices.DeleteFunc(list, func(e entry) bool {
			match := e.Path == filepath.Clean(req.Path) && (req.Protocol == "" || req.Protocol == e.Protocol)
			if match {
				removed, smb = append(removed, e.Export), smb || e.Protocol == SMB
			}
			return match
		})
		if removed == nil {
			return nil, honeyant.E("exports.Remove", honeyant.NotExist, req.Path, errors.New("it is not exported; `honeyant export ls` lists what is"))
		}
		return list, t.store(list, smb)
	})
	return removed, err
}

// store writes the list, and with smb Samba's sections.
func (t *Table) store(list []entry, asSMB bool) error {
	written := map[string]bool{"": true}
	for _, e := range slices.Concat(list, t.entries) {
		if !asSMB || written[e.SMBConfig] {
			continue
		}
		written[e.SMBConfig] = true
		if err := writeShares(e.SMBConfig, sections(list)[e.SMBConfig]); err != nil {
			return refuse("", err)
		}
	}
	data, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		return err
	}
	return config.WriteFile(t.file(), append(data, '\n'), 0o600)
}

func (e *entry) share() smbShare {
	return smbShare{Name: e.Name, Path: e.Path, To: e.To, ReadOnly: e.ReadOnly, Versions: e.versionsDir()}
}

// Close stops serving. Clients wait for the next daemon and reclaim their state there.
func (t *Table) Close() {
	t.stop()
	t.changing <- struct{}{} // stop ends whoever holds it
	defer t.changing.Give()
	t.closeListeners(nil)
	if t.server != nil {
		t.server.Leave()
	}
}
