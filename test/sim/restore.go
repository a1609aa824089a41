package sim

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
)

// LoseMetadata deletes the metadata and their log on a machine whose node does not run.
func (h *Host) LoseMetadata() {
	layout := config.Layout(h.dir)
	for _, dir := range []string{layout.Meta(), layout.Raft()} {
		h.c.check(h.parts().FS.RemoveAll(dir))
	}
}

func (h *Host) search() daemon.Search { return daemon.Search{Dir: h.dir, Parts: h.parts()} }

// FindBackups looks for backups in the stores of a node that does not run.
func (h *Host) FindBackups() ([]api.BackupFound, error) { return daemon.FindBackups(h.search()) }

// Restore gives a node that does not run the metadata of the newest backup in its stores, as the
// command does.
func (h *Host) Restore() (api.BackupFound, error) { return daemon.Restore(h.search()) }

// RestoreAt is Restore with the recovery point of a time.
func (h *Host) RestoreAt(at time.Time) (api.BackupFound, error) {
	s := h.search()
	s.At = at
	return daemon.Restore(s)
}

// ReadBackup hands out what the newest backup in the store of a node that does not run holds.
func (h *Host) ReadBackup(each func(key, value []byte) error) error {
	s, err := chunk.Open(h.Disk.Chunks(), chunk.Options{})
	if err != nil {
		return err
	}
	found := backup.Find([]backup.Store{s})
	if len(found) == 0 {
		return errors.Join(honeyant.E("sim.ReadBackup", honeyant.NotExist, h.dir, nil), s.Close())
	}
	return errors.Join(found[0].Read(each), s.Close())
}

// Admits lets one more machine join, which gets that ID, and does not start it.
func (c *Cluster) Admits(id honeyant.NodeID) error {
	h := &Host{ID: id, Addr: fmt.Sprintf("10.0.0.%d:7268", id), c: c, dir: c.path(id, 0), pause: new(pause)}
	h.Disk = newDisk(h.dir)
	var join api.Join
	if err := c.Leader().Command("token.create", api.TokenRequest{}, &join); err != nil {
		return err
	}
	return h.join(join)
}

// RestoreInterrupted is Restore that ends before it renames the nth directory, from 0 on.
func (h *Host) RestoreInterrupted(nth int) error {
	s := h.search()
	s.Parts.FS = errorfs.Wrap(s.Parts.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch name := filepath.Base(op.Path); {
		case op.Kind != errorfs.OpRename, !slices.Contains([]string{"raft", "meta", "meta.restoring", "raft.restoring"}, name):
		case nth > 0:
			nth--
		default:
			return errorfs.ErrInjected
		}
		return nil
	}))
	_, err := daemon.Restore(s)
	return err
}

// RestoreFromBucket restores a bucket's newest backup on a machine whose node does not run.
func (h *Host) RestoreFromBucket(s buckets.Source) error {
	_, err := h.restoreFromBucket(s)
	return err
}

func (h *Host) restoreFromBucket(s buckets.Source) (api.BackupFound, error) {
	source, err := buckets.Recover(h.c.TB.Context(), s)
	if err != nil {
		return api.BackupFound{}, err
	}
	defer source.Close()
	chosen, err := source.Choose()
	if err != nil {
		return api.BackupFound{}, err
	}
	return daemon.RestoreFromBucket(h.c.TB.Context(), daemon.NodeOptions{Dir: h.dir, Parts: h.parts()}, source, chosen)
}

// Rebuild restores a bucket's newest backup on a new machine, and starts it.
func (c *Cluster) Rebuild(s buckets.Source) *Host {
	h, _ := c.RebuildWithReport(s)
	return h
}

// RebuildWithReport is Rebuild, and also returns what the restore has not brought back.
func (c *Cluster) RebuildWithReport(s buckets.Source) (*Host, *api.RestoreReport) {
	h := c.newHost(honeyant.NodeID(len(c.hosts) + 1))
	_, err := h.place()
	c.check(err)
	done, err := h.restoreFromBucket(s)
	c.check(err)
	id, err := cluster.LoadIdentity(config.Layout(h.dir).Identity())
	c.check(err)
	h.ID = id.Self()
	c.check(h.start())
	return h, done.Report
}

// JoinAs is Join after a restore, when IDs have skipped ahead to the given one.
func (c *Cluster) JoinAs(id honeyant.NodeID) *Host {
	c.TB.Helper()
	var join api.Join
	c.check(c.Leader().Command("token.create", api.TokenRequest{}, &join))
	h := c.newHost(honeyant.NodeID(len(c.hosts) + 1))
	h.ID = id
	c.check(h.join(join))
	c.check(h.start())
	return h
}
