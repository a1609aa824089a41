// This file keeps a gate open while one release in copies replaces another. The forwarders switch
// the visitors, so the gate only lets the probes try the new release, and then names it.

package agent

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/forward"
)

// replaceBeside is for a gate that stays open.
func (p *passage) replaceBeside(ctx context.Context) {
	p.tell(spec.GateBeside)
	p.insist(ctx, p.gate.CloseProbes)
	await(ctx, p.copyAnswers)
	p.open(ctx)
	if ctx.Err() == nil {
		p.tell(spec.GateOpen)
	}
}

// copyAnswers reports whether a copy of the release takes connections.
func (p *passage) copyAnswers(ctx context.Context) bool {
	var board []api.ServiceStatus
	if api.ServiceListMethod.Query(ctx, p.Colony.Call, &board) != nil {
		return false
	}
	return slices.ContainsFunc(board, func(s api.ServiceStatus) bool {
		return s.Copies != nil && slices.ContainsFunc(s.Copies.Of(p.release), spec.Copy.Answers)
	})
}

// awaitServed returns when this machine's next connection reaches the release, and no other.
func (p *passage) awaitServed(ctx context.Context) {
	if !p.release.InCopies() {
		return
	}
	dir := spec.AppDir(p.release.App)
	await(ctx, func(ctx context.Context) bool {
		var found forward.Targets
		return forward.ServiceCopiesMethod.Call(ctx, p.Colony.Call, dir, &found) == nil && found.Release == p.release
	})
	if ctx.Err() == nil && p.gate.Opened(&spec.GateNote{}).IsZero() {
		p.Reroute(dir)
	}
}
