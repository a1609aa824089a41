package daemon

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// askedAtOnce is how many members a node without a leader asks in one round.
const askedAtOnce = 4

// removal finds out that this node was removed, which the members do not tell it.
type removal struct {
	dir         config.Layout
	log         *slog.Logger
	identity    *cluster.Identity
	net         cluster.Dialer
	known       func() *honeyant.Map
	hearsLeader func() bool
	incarnation func() uint64 // of this node's metadata
	fail        func(error)
}

func newRemoval(n *Node) *removal {
	return &removal{dir: n.dir.Layout, log: n.log, identity: n.identity, net: n.net, known: n.colony.Map,
		hearsLeader: func() bool { return n.colony.fresh() == nil }, incarnation: n.quorum.Incarnation, fail: n.fault.set}
}

// monitor asks the members in turn while this node hears no leader.
func (r *removal) monitor(ctx context.Context) {
	for pause, next := time.Second, 0; ; pause = wait.Next(pause, time.Second, seekSeldom) {
		select {
		case <-ctx.Done():
			return
		case <-worker.After(pause):
		}
		m := r.known()
		if m == nil || r.hearsLeader() {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(m.Nodes), func(one honeyant.Node) bool {
			return one.ID == r.identity.Self() || one.State == honeyant.NodeRemoved || one.BehindNAT() || m.IsLaptop(one) || one.Client
		})
		for range min(askedAtOnce, len(others)) {
			one := others[next%len(others)]
			next++
			if r.identity.RemovedAccordingTo(ctx, r.net, one, max(m.Incarnation, uint32(r.incarnation()))) {
				r.log.Error("a member says that this machine was removed", "member", one.ID)
				r.stop()
				return
			}
		}
	}
}

// stop ends the node, and leaves the reason for commands. It deletes nothing: after a forced
// removal, the stores may hold the only copy of a file.
func (r *removal) stop() {
	if err := config.WriteFile(r.dir.RemovedFile(), nil, 0o644); err != nil {
		r.log.Error("cannot record that this machine was removed", "error", err)
	}
	r.fail(honeyant.E("node.Run", honeyant.Permission, r.identity.Self().String(), config.ErrRemoved))
}

// asidePrefix begins the names of the directories that SetAsideRemoved makes.
const asidePrefix = "removed-"

// SetAsideRemoved lets a machine that has learnt of its removal join again. It moves its identity,
// metadata and chunks into new directories, which it returns. Settings and mounts stay. It does
// nothing on other machines, and can be repeated after a crash. Kinds: Conflict if a daemon runs.
func SetAsideRemoved(path string) (made []string, err error) {
	if !config.WasRemoved(path) {
		return nil, nil
	}
	return setAside(path, func(*config.Config) error { return nil })
}

// setAside calls prepare, and then moves all away that belongs to the machine's identity.
func setAside(path string, prepare func(*config.Config) error) (made []string, err error) {
	dir, err := config.OpenDir(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	c, err := config.Load(path)
	if err != nil {
		return nil, err
	}
	if err := prepare(c); err != nil {
		return nil, err
	}
	name := asideSuffix(asidePrefix)
	move := func(parent string, paths ...string) error {
		aside := filepath.Join(parent, name)
		for _, from := range paths {
			if _, err := os.Lstat(from); errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if !slices.Contains(made, aside) {
				if err := os.Mkdir(aside, 0o700); err != nil {
					return err
				}
				made = append(made, aside)
			}
			if err := os.Rename(from, filepath.Join(aside, filepath.Base(from))); err != nil {
				return err
			}
		}
		if !slices.Contains(made, aside) {
			return nil
		}
		return errors.Join(config.SyncDir(aside), config.SyncDir(parent))
	}
	for _, store := range c.Stores { // each within itself: it may be a disk of its own
		files, err := storeFiles(store.Path)
		if err == nil {
			err = move(store.Path, files...)
		}
		if err != nil {
			return made, err
		}
	}
	h := &nodeDir{path: string(dir.Layout)}
	// The marker goes last: until then, a second call finishes the work.
	for _, step := range [][]string{
		{dir.Raft(), dir.Meta(), h.marker(promotedFile), h.marker(supersededFile), h.marker(damagedFile), h.marker("linked")},
		{h.marker("docker.json"), h.marker("docker.names"), h.marker(spec.AllowedRolesFile)},
		{dir.Identity()}, {dir.MapFile(), dir.PeersFile()}, {dir.RemovedFile(), dir.CloneFile()},
	} {
		if err := move(h.path, step...); err != nil {
			return made, err
		}
	}
	return made, nil
}

// storeFiles lists the files of a store, which has no directories.
func storeFiles(path string) (files []string, err error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if !e.IsDir() {
			files = append(files, filepath.Join(path, e.Name()))
		}
	}
	return files, err
}
