// Package drain lets Kubernetes take nodes away without harm to the colony.
//
// A drain skips the pods of DaemonSets. So each node that keeps data or metadata gets a guard: an
// idle pod under one of two disruption budgets. The budget "needed" allows no eviction, and "spare"
// at most one. A cordon does not tell which node is drained, since providers cordon a whole pool.
// So every cordoned node that the colony can spare comes under "spare", and the API server picks.
//
// Invariants:
//
//	D1  A guard is under "spare" only while its node is cordoned, and the colony can do without it
//	    and all nodes that have no guard. Without the controller, at most one more node can go.
//	D2  The budget "spare" is closed before its guards change, and opened only by a later pass.
//	D3  Data moves off a running node only if its Node is deleted, it has data with a single copy,
//	    or it is drained and holds up another drain.
//	D4  No member is removed by force, nor before its copies are replaced as far as they can be.
//	D5  Guards outlive their budgets, and new nodes get theirs meanwhile. While the budgets are
//	    away for a provider's check, the manual's admission policy refuses all evictions of guards.
package drain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
	"github.com/honeyant/honeyant/storage/placement"
)

const (
	leastPause = 500 * time.Millisecond // between passes
	busyPause  = 2 * time.Second        // while a node comes or goes
	idlePause  = 30 * time.Second

	colonyDeadline = 20 * time.Second // for one command
	closeDeadline  = 5 * time.Second  // for closing the budget at the end
)

// Controller looks after the nodes of the DaemonSet. It may be killed at any moment.
type Controller struct {
	API  *kubeapi.API
	Call func(ctx context.Context, method string, params, result any) error // to a daemon
	Log  *slog.Logger

	said map[string]bool // by the last pass, which the next does not repeat
}

// Run works until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	for {
		versions, pause := c.pass(ctx)
		if wait.For(ctx, leastPause) != nil {
			break
		}
		c.API.AwaitChange(ctx, versions, pause)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeDeadline)
	defer cancel()
	_ = c.closeBudget(last) // else one more node can go, as after a crash
}

// pass takes the steps that are due. It returns what to watch, and for how long at most.
func (c *Controller) pass(ctx context.Context) (versions map[string]string, pause time.Duration) {
	before := c.said
	c.said = map[string]bool{}
	say := func(level slog.Level, text string) {
		if !before[text] && ctx.Err() == nil {
			c.Log.Log(ctx, level, text)
		}
		c.said[text] = true
	}
	installation, err := c.API.Installation(ctx)
	if err == nil && installation == "" {
		return nil, idlePause
	}
	var o *objects
	if err == nil {
		o, err = c.read(ctx)
	}
	if err != nil {
		say(slog.LevelWarn, "cannot look after drains: "+err.Error())
		return nil, busyPause
	}
	p := decide(c.gather(ctx, o))
	if o.noBudget {
		say(slog.LevelWarn, budgetMissing)
		spareNone(p.guards)
	}
	settled, err := c.placeGuards(ctx, o, p.guards)
	unsaved := c.saveRecord(ctx, o, p.record)
	if unsaved != nil { // nobody would undo a step
		p.steps = nil
	}
	for _, s := range p.steps {
		what := fmt.Sprintf("%s %s, of the node %s", s.action, s.member, p.record.Members[s.member].Node)
		say(slog.LevelInfo, "asking the colony to "+what)
		refused := c.take(ctx, s)
		if refused != nil {
			say(slog.LevelWarn, fmt.Sprintf("cannot %s: %s", what, honeyant.Plain(refused)))
		}
	}
	err = errors.Join(err, unsaved)
	if kubeapi.Unless(http.StatusConflict, err) != nil {
		say(slog.LevelWarn, "cannot look after drains: "+err.Error())
	}
	if p.busy || !settled || err != nil {
		return o.versions, busyPause
	}
	return o.versions, idlePause
}

func (c *Controller) call(ctx context.Context, method string, params, result any) error {
	ctx, cancel := context.WithTimeout(ctx, colonyDeadline)
	defer cancel()
	return c.Call(ctx, method, params, result)
}

// gather adds the colony's view to the cluster's.
func (c *Controller) gather(ctx context.Context, o *objects) facts {
	f := facts{nodes: map[string]node{}, record: o.record, survey: new(placement.Reliance)}
	var req placement.RelianceRequest
	for name, one := range o.nodes {
		n := node{ready: one.Status.Conditions.Ready(), cordoned: cordoned(one)}
		for _, a := range one.Status.Addresses {
			n.addresses = append(n.addresses, a.Address)
		}
		g, exists := o.guards[name]
		n.hasGuard = exists && g.alive()
		n.guarded = n.hasGuard && g.Status.Phase == "Running"
		f.nodes[name] = n
		req.Fresh = req.Fresh || n.cordoned && n.hasGuard
	}
	err := placement.NodeSurveyMethod.Call(ctx, c.call, req, f.survey)
	if err != nil {
		f.survey, f.silence = nil, honeyant.Plain(err)
	}
	return f
}

func (c *Controller) take(ctx context.Context, s step) error {
	id := fmt.Sprint(uint32(s.member)) // a node may be called n1
	switch s.action {
	case empty, refill:
		return api.NodeDrainMethod.Call(ctx, c.call, api.DrainRequest{Node: id, Undo: s.action == refill}, nil)
	case resign:
		return api.NodeResignMethod.Call(ctx, c.call, api.Target{Node: id}, nil)
	case markOut:
		return api.NodeOutMethod.Call(ctx, c.call, api.Target{Node: id}, nil)
	}
	err := api.NodeRemoveMethod.Call(ctx, c.call, api.RemoveRequest{Node: id}, nil)
	if err != nil {
		return err
	}
	// Backups are not healed, and a whole pool may be replaced before the next one is due.
	_ = handlers.BackupMakeStartMethod.Query(ctx, c.call, nil) // status reports a failure
	return nil
}
