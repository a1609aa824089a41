// This file tells the machines of changes in the registry, and collects their reports on sites and
// services. A machine that does not answer is never shown with an earlier report.

package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// MethodRegistryChanged tells a machine that its watches should ask again.
const MethodRegistryChanged = cluster.MethodFree + 25

const (
	noticeDeadline = 2 * time.Second
	// noticePace lets a burst of changes share their notices. A deploy's visitors wait for it.
	noticePace = 20 * time.Millisecond
)

// registryNotices tells the machines of the leader's changes.
type registryNotices struct {
	self    honeyant.NodeID
	known   func() *honeyant.Map
	control rpc.Caller
	own     *registrar.Watcher
	due     chan struct{} // has room for one
}

// send returns at once.
func (rn *registryNotices) send() {
	rn.own.Notify()
	select {
	case rn.due <- struct{}{}:
	default:
	}
}

// run does not wait for answers, so that a dead machine delays no later notice.
func (rn *registryNotices) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for wait.For(ctx, noticePace) == nil {
		select {
		case <-rn.due:
		case <-ctx.Done():
			return
		}
		for _, one := range cmp.Or(rn.known(), &honeyant.Map{}).Nodes {
			if one.ID != rn.self && one.State == honeyant.NodeUp {
				calls.Go(func() { rn.tell(ctx, one.ID) })
			}
		}
	}
}

func (rn *registryNotices) tell(ctx context.Context, id honeyant.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, noticeDeadline)
	defer cancel()
	_, _ = rn.control.Call(ctx, id, MethodRegistryChanged, nil) // only a hint
}

// SendRegistryNotices tells the other machines of this node's changes, until ctx ends.
func (n *Node) SendRegistryNotices(ctx context.Context) { n.families().notices.run(ctx) }

// RegistryChanged answers MethodRegistryChanged.
func (n *Node) RegistryChanged() { n.families().watches.Notify() }

// RegistryNotice returns a channel that is closed when the registry may have changed.
func (n *Node) RegistryNotice() <-chan struct{} { return n.families().watches.Next() }

// Registry returns the registry, for the parts of the daemon.
func (n *Node) Registry() registry.Client {
	f := n.families()
	return registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if method == "registry.watch" {
			return Call(ctx, api.Typed(f.watches.Watch), params, result)
		}
		return f.relay.ask(ctx, method, params, result)
	}}
}

// hostingReport asks the machines, on the leader.
type hostingReport struct {
	known func() *honeyant.Map
	facts *factSource
	store *registrar.Store
}

func (hr *hostingReport) machines(ctx context.Context, _ api.None) ([]spec.Machine, error) {
	m := hr.known()
	if m == nil {
		return nil, errNewLeader("")
	}
	return hr.describe(ctx, m, hr.facts.gather(ctx, m))
}

// describe leaves out clients, whose word counts for nothing, and removed machines.
func (hr *hostingReport) describe(ctx context.Context, m *honeyant.Map, facts map[honeyant.NodeID]*alerts.Facts) ([]spec.Machine, error) {
	all := []spec.Machine{}
	for _, one := range m.Nodes {
		if one.Client || one.State == honeyant.NodeRemoved {
			continue
		}
		machine := spec.Machine{ID: one.ID.String(), Name: cmp.Or(one.Name, one.ID.String()), Up: one.State == honeyant.NodeUp}
		f := facts[one.ID]
		machine.Heard = f != nil
		switch {
		case f == nil:
			stored, err := hr.store.Get(ctx, registry.Query{Key: registry.Machines + machine.ID})
			if err != nil {
				return nil, err
			}
			_ = json.Unmarshal(stored.Value, &machine.Report) // none if it never allowed anything
		case f.Hosting != nil:
			machine.Report = *f.Hosting
		}
		all = append(all, machine)
	}
	return all, nil
}
