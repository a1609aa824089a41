// This file shows a new release only to the gateway's probes, until the leader admits visitors.
// They wait meanwhile, and get the previous release if the new one is rolled back.

package agent

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// admissionPace is how often a machine asks the leader while its own gateway finds a fault. The
// release may work on another machine, or its trial may have ended.
const admissionPace = time.Second

// open lets the visitors in, at once unless the release is new.
func (p *passage) open(ctx context.Context) {
	var note spec.GateNote
	var unvisited bool
	await(ctx, func(ctx context.Context) bool {
		var unread, unknown error
		note, unread = p.gateNote(ctx)
		unvisited, unknown = spec.IsUnvisited(ctx, p.Colony, p.release)
		return unread == nil && unknown == nil
	})
	if !unvisited {
		p.awaitServed(ctx)
		p.insist(ctx, func() error { return p.gate.Open(note) })
		return
	}
	p.insist(ctx, func() error { return p.gate.ForProbes().Open(note) })
	if ctx.Err() != nil {
		return
	}
	p.tell(spec.GateTrying)
	p.awaitAdmission(ctx)
	p.awaitServed(ctx)
	p.insist(ctx, p.gate.Admit)
}

// gateNote names no pages if the release's record is lost: that must not keep a site closed.
func (p *passage) gateNote(ctx context.Context) (spec.GateNote, error) {
	note := spec.GateNote{Release: p.release, Guards: p.guards}
	r, err := spec.LoadRelease(ctx, p.Colony, p.release.App, p.release.Number)
	if err == nil {
		note.Checks, note.Fronts = r.Spec.Checks, r.Fronts
		note.Earlier, err = p.earlierFiles(ctx, r)
	}
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Corrupt) {
		return note, nil
	}
	return note, err
}

// earlierFiles skips the releases with the same files. It leaves out those whose site had a login
// or another guard that the live one lacks.
func (p *passage) earlierFiles(ctx context.Context, live spec.ReleaseRecord) (sum string, err error) {
	r := live
	for !p.service && r.Files == live.Files && r.Previous != 0 && r.Previous < r.Number {
		r, err = spec.LoadRelease(ctx, p.Colony, live.App, r.Previous)
		if err != nil {
			return "", err
		}
	}
	if r.Files == live.Files || hadMoreGuards(r.Spec.Options, live.Spec.Options) {
		return "", nil
	}
	return r.Files, nil
}

func hadMoreGuards(earlier, live spec.SiteOptions) bool {
	lost := func(before, now []string) bool { return len(before) > 0 && len(now) == 0 }
	return lost(earlier.Login, live.Login) || lost(earlier.Headers, live.Headers) || lost(earlier.Caddy, live.Caddy)
}

func (p *passage) awaitAdmission(ctx context.Context) {
	asked := time.Now()
	await(ctx, func(ctx context.Context) bool {
		if !p.worksHere() && time.Since(asked) < admissionPace {
			unvisited, err := spec.IsUnvisited(ctx, p.Colony, p.release)
			return err == nil && !unvisited
		}
		asked = time.Now()
		var admitted bool
		err := controller.ChangeAdmitMethod.Call(ctx, p.Colony.Call, p.release, &admitted)
		return err == nil && admitted
	})
}

// worksHere reports whether this machine's gateway has tried all sites of the release with success.
func (p *passage) worksHere() (works bool) {
	here := spec.Machine{Report: p.Reporter.Report()}
	for _, r := range here.SiteReports() {
		if r.Release.App != p.release.App {
			continue
		}
		if r.Release != p.release || r.ReleaseProblem() != nil {
			return false
		}
		works = true
	}
	return works
}
