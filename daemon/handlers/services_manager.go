// This file stores the records of the fail-over scheduler, tells it which machines are unreachable,
// and cleans up after a removed service. No report waits for a commit. It has no timer: reports and
// health checks wake it.

package handlers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

const (
	// keepServicesPace is the least time between two rounds, unless a command has ended.
	keepServicesPace     = time.Second
	keepServicesDeadline = 30 * time.Second
	// abandonedAfter is the silence after which a removed service is released.
	abandonedAfter = 10 * time.Second
	// unusedAfter is how long a leader keeps a record on which nobody has reported.
	unusedAfter = 10 * time.Minute
)

func startsKey(dir honeyant.Ino) string { return fmt.Sprint(registry.Starts, uint64(dir)) }

// version is that of the definition for a failover.Place's path, or 0.
func (ls *leaderServices) version(ctx context.Context, path string) (uint64, error) {
	key := spec.ServiceKey(parse.UnescapePath(path))
	if len(key) > registry.MaxKey {
		return 0, nil
	}
	return registrar.VersionOf(ctx, applied{ls.state}, key)
}

// records reads the leader's own copy.
func (ls *leaderServices) records() *registrar.Store {
	return &registrar.Store{Leader: applied{ls.state}, View: func() kv.Reader { return ls.state.View() }}
}

// stored takes a record that cannot be read for none. That must not stop a service.
func (ls *leaderServices) stored(ctx context.Context, scheduler *failover.Scheduler, p failover.Place) (s failover.Stored, err error) {
	if !scheduler.Knows(p.Dir) {
		e, _ := ls.records().Get(ctx, registry.Query{Key: startsKey(p.Dir)})
		_ = json.Unmarshal(e.Value, &s.Record)
	}
	s.Version, err = ls.version(ctx, p.Path)
	if s.Version != 0 && scheduler.Vacant(p.Dir) {
		var def spec.Service
		e, _ := ls.records().Get(ctx, registry.Query{Key: spec.ServiceKey(parse.UnescapePath(p.Path))})
		s.Anywhere = json.Unmarshal(e.Value, &def) == nil && def.MigratesAnywhere()
	}
	return s, err
}

// locate returns nil if the path no longer leads to the directory.
func (ls *leaderServices) locate(ctx context.Context, p failover.Place) (*meta.Owner, error) {
	found, err := meta.Do(ctx, applied{ls.state}, &meta.GetOwner{Volume: honeyant.MainVolume, Path: parse.UnescapePath(p.Path)})
	if errors.Is(err, honeyant.NotExist) || err == nil && found.Ino != p.Dir {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &found.Owner, nil
}

// prune takes the problems of removed and replaced services off the scheduler. No runner may be
// left to bring that news.
func (ls *leaderServices) prune(ctx context.Context, scheduler *failover.Scheduler) {
	for _, s := range scheduler.List() {
		asked := time.Now()
		if version, err := ls.version(ctx, s.Path); err == nil {
			scheduler.Define(s.Dir, version, asked)
		}
		if found, err := ls.locate(ctx, s.Place); err == nil && found == nil {
			scheduler.Drop(s.Dir)
		}
	}
	wait.Wake(ls.due)
}

// serviceManager works while its node leads.
type serviceManager struct {
	*leaderServices
	log     *slog.Logger
	store   registrar.Store
	fitness func(ctx context.Context, fresh bool) verdicts
	owners  *ownerCommands

	kept  *failover.Scheduler
	saved map[honeyant.Ino][]byte // the registry's records, during that scheduler's leadership
}

// KeepServices does the leader's work for the services, until ctx ends.
func (n *Node) KeepServices(ctx context.Context) {
	f := n.families()
	k := &serviceManager{leaderServices: f.leaderServices, log: n.Log, fitness: n.Fitness, owners: f.owners,
		store: registrar.Store{Leader: n.Leader.Direct(), View: n.State.View, Changed: func() {}}}
	for last := (time.Time{}); ; {
		select {
		case <-ctx.Done():
			return
		case <-k.due:
		}
		urgent := k.ended.Swap(false)
		if !urgent && time.Since(last) < keepServicesPace {
			continue
		}
		err := k.round(ctx)
		if err != nil {
			k.log.Debug("cannot keep the records of the services", "error", err)
		}
		last = time.Now()
	}
}

func (k *serviceManager) round(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keepServicesDeadline)
	defer cancel()
	scheduler, err := k.current()
	if err != nil {
		return err
	}
	defer k.examine(ctx, scheduler)
	if scheduler != k.kept {
		err = k.load(ctx)
		k.kept = scheduler
	}
	records := scheduler.Records()
	for dir, r := range records {
		if r.Version != 0 || len(r.Starts) > 0 || k.saved[dir] != nil {
			value, _ := json.Marshal(r) // it has only plain values
			err = errors.Join(err, k.save(ctx, dir, value))
		}
	}
	for dir := range k.saved {
		if _, live := records[dir]; !live {
			err = errors.Join(err, k.retire(ctx, scheduler, dir))
		}
	}
	return err
}

// examine asks for new exams if a connection has missed its service. An idle colony makes few.
func (k *serviceManager) examine(ctx context.Context, scheduler *failover.Scheduler) {
	var unreached []honeyant.NodeID
	fresh := k.sought.Swap(false)
	for id, v := range k.fitness(ctx, fresh) {
		if v.Fault == health.Unreachable || v.Fault == health.Cut {
			unreached = append(unreached, id)
		}
	}
	scheduler.SetUnreached(unreached)
}

// load may fail at a damaged record. The next save replaces that.
func (k *serviceManager) load(ctx context.Context) error {
	k.saved = map[honeyant.Ino][]byte{}
	for q := (registry.Query{Prefix: registry.Starts}); ; {
		page, err := k.records().List(ctx, q)
		for _, e := range page.Entries {
			dir, _ := strconv.ParseUint(strings.TrimPrefix(e.Key, registry.Starts), 10, 64) // 0 is no directory
			k.saved[honeyant.Ino(dir)], q.After = e.Value, e.Key
		}
		if err != nil || !page.More {
			return err
		}
	}
}

// save deletes the record for nil.
func (k *serviceManager) save(ctx context.Context, dir honeyant.Ino, value []byte) error {
	if bytes.Equal(value, k.saved[dir]) {
		return nil
	}
	_, err := k.store.Put(ctx, registry.Change{Key: startsKey(dir), Value: value})
	switch {
	case err != nil:
	case value == nil:
		delete(k.saved, dir)
	default:
		k.saved[dir] = value
	}
	return err
}

// retire deletes a record that is of no more use.
func (k *serviceManager) retire(ctx context.Context, scheduler *failover.Scheduler, dir honeyant.Ino) error {
	var r failover.Record
	_ = json.Unmarshal(k.saved[dir], &r) // then it has no directory
	version, unread := k.version(ctx, r.Path)
	owner, unfound := k.locate(ctx, failover.Place{Dir: dir, Path: r.Path})
	switch {
	case unread != nil || unfound != nil:
		return errors.Join(unread, unfound)
	case owner == nil, r.Version == 0 && k.age() >= unusedAfter:
		return k.save(ctx, dir, nil)
	case version != 0, r.Version == 0, k.age() < abandonedAfter, !scheduler.Quiet(dir, abandonedAfter):
		return nil
	}
	if owner.Dir == dir && owner.Node != 0 && owner.Holder == failover.Holder {
		err := k.release(ctx, r.Path)
		if err != nil {
			return err
		}
	}
	scheduler.Drop(dir) // only now: service rm takes that for the end
	return k.save(ctx, dir, nil)
}

// release takes the directory first, as a fail-over does. That fences what is left of the command.
func (k *serviceManager) release(ctx context.Context, path string) error {
	taken, err := k.owners.take(ctx, api.OwnerRequest{Path: path, InVolume: true, Holder: failover.Holder, Force: true})
	if err != nil {
		return err
	}
	k.log.Info("releasing the directory of a removed service", "path", path)
	_, err = k.owners.release(ctx, api.OwnerRequest{Path: path, InVolume: true, Epoch: taken.Epoch})
	return err
}
