// This file keeps a static site's visitors on the earlier release while the next one is installed.
// They get it from the snapshot that the deploy has taken. Without one, they wait.

package agent

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

// standInDeadline bounds the question for the snapshot, which delays the closing of the gate.
const standInDeadline = time.Second

// openStandIn precedes the closing of the gate with this note. It does nothing unless the sites
// stay as they are, and the deploy has taken its snapshot.
func (p *passage) openStandIn(ctx context.Context, earlier spec.GateNote) {
	keepsRules := p.static != (spec.StaticRules{}) && p.before.static == p.static && p.before.release == earlier.Release
	if !keepsRules || p.release.Paused || p.release.Number <= earlier.Number {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standInDeadline)
	defer cancel()
	earlier.Static, earlier.Snapshot = p.static, spec.FilesSnapshot(p.release.App, p.release.Number)
	var all []snapshot.Snapshot
	err := snapshot.LsMethod.Query(ctx, p.Colony.Call, &all)
	if slices.ContainsFunc(all, func(s snapshot.Snapshot) bool { return s.Name == earlier.Snapshot && s.State == snapshot.Ready }) {
		err = p.gate.StandIn().Open(earlier)
	}
	if err != nil {
		p.Log.Warn("visitors wait while a release is installed", "app", p.release.App, "error", err)
	}
}

// install ends the stand-in with its first try, so that the site's health tells of a long wait.
func (p *passage) install(ctx context.Context) {
	p.insist(ctx, func() error {
		failure := p.Install(ctx, p.release, p.uid)
		return errors.Join(failure, p.gate.CloseStandIn())
	})
}
