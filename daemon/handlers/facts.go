package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/rpc"
)

// MethodFacts asks a node for what it knows of its machine: alerts.Facts as JSON.
const MethodFacts = cluster.MethodFree + 2

// factsDeadline bounds the leader's wait for facts. Late nodes are skipped for this round.
const factsDeadline = 3 * time.Second

// factSource collects what each machine knows of itself.
type factSource struct {
	self    honeyant.NodeID
	log     *slog.Logger
	mounts  Mounts
	control rpc.Caller
	machine func() alerts.Facts
	losses  *losses

	encryption string
}

// own returns this machine's facts, including missing mounts and lost writes.
func (fs *factSource) own(ctx context.Context) alerts.Facts {
	f := fs.machine()
	f.Encryption = fs.encryption
	fs.mountFacts(ctx, &f)
	return f
}

// mountFacts adds missing mounts, fenced processes, and lost, late and mapped writes.
func (fs *factSource) mountFacts(ctx context.Context, f *alerts.Facts) {
	for _, m := range fs.mounts.Missing() {
		f.AddMissingMount(alerts.MissingMount{Path: m.Path, Reason: m.Reason, Unmounted: m.Unmounted})
	}
	fs.losses.addHeld(ctx, f)
	fs.losses.addUnstored(ctx, fs.mounts.Current(), f)
	fs.losses.addFenced(ctx, fs.mounts.Current(), f)
	addMappings(fs.mounts.Current(), f)
}

// serve answers MethodFacts.
func (fs *factSource) serve(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	return json.Marshal(fs.own(ctx))
}

// holders counts the losses that each machine holds, of those that are up and answer.
func (fs *factSource) holders(ctx context.Context, m *honeyant.Map) map[honeyant.NodeID]int {
	held := map[honeyant.NodeID]int{}
	for id, f := range fs.gather(ctx, cmp.Or(m, &honeyant.Map{})) {
		if l := cmp.Or(f.Held, f.Lost); l != nil {
			held[id] = l.Count
		}
	}
	return held
}

// gather asks every machine that is up.
func (fs *factSource) gather(ctx context.Context, m *honeyant.Map) map[honeyant.NodeID]*alerts.Facts {
	ctx, cancel := context.WithTimeout(ctx, factsDeadline)
	defer cancel()
	self := fs.own(ctx)
	self.Told = time.Now()
	all := map[honeyant.NodeID]*alerts.Facts{fs.self: &self}
	var mu sync.Mutex // guards all
	var asked sync.WaitGroup
	for _, one := range m.Nodes {
		if one.State != honeyant.NodeUp || one.ID == fs.self {
			continue
		}
		asked.Go(func() {
			answer, err := fs.control.Call(ctx, one.ID, MethodFacts, nil)
			f := &alerts.Facts{Told: time.Now()}
			if err == nil {
				err = json.Unmarshal(answer, f)
			}
			if err != nil {
				fs.log.Debug("cannot get a machine's health facts", "node", one.ID, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[one.ID] = f
		})
	}
	asked.Wait()
	return all
}
