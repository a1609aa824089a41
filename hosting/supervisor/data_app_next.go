// This file prepares the next release's images and files while the old one still serves, and checks
// the containers' layers again. If that does not happen, the new release's start does the work.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// beginDeadline is how long a request waits for a machine to begin.
	beginDeadline = 10 * time.Second
	// nextPace is the longest time between two looks at a request.
	nextPace = 500 * time.Millisecond
)

// PrepareImages has the images of a Compose application's release pulled or built. Its record and
// files must be stored. An error means that it could not start. call is api.Client.Call.
func PrepareImages(ctx context.Context, call func(ctx context.Context, method string, params, result any) error, named spec.Release) error {
	s := &Service{Call: call, Path: spec.AppDir(named.App)}
	r, err := s.Load(ctx)
	if err != nil || r.Started.App == "" {
		return err
	}
	return askToPrepare(ctx, s, spec.Preparation{Release: named})
}

// PrepareFiles has them staged in the service's directory, where only its machine can write.
func PrepareFiles(ctx context.Context, call func(ctx context.Context, method string, params, result any) error, named spec.Release) error {
	s := &Service{Call: call, Path: spec.AppDir(named.App)}
	return askToPrepare(ctx, s, spec.Preparation{Release: named, Files: true})
}

func askToPrepare(ctx context.Context, s *Service, wanted spec.Preparation) error {
	isGone := followPreparer(ctx, s)
	if isGone == nil {
		return nil
	}
	r, err := s.change(ctx, func(r *spec.DataRecord) { r.Next = &wanted })
	defer endPreparation(ctx, s, wanted, nil)
	for asked := time.Now(); err == nil && wanted.Is(r.Next); r, err = s.Load(ctx) {
		if r.Next.Failure != "" {
			return errors.New(r.Next.Failure)
		}
		if isGone(r.Next) || !r.Next.Began && time.Since(asked) > beginDeadline || time.Since(asked) > imageDeadline {
			return nil
		}
		if err := wait.For(ctx, min(nextPace/10+time.Since(asked)/40, nextPace)); err != nil {
			return err
		}
	}
	return err
}

// followPreparer returns nil if no machine runs the service. Else the result reports whether the
// machine that was to carry a request out has stopped running it.
func followPreparer(ctx context.Context, s *Service) func(*spec.Preparation) bool {
	first, err := s.owner(ctx)
	if err != nil || first.Silent {
		return nil
	}
	if first.Node != "" {
		return func(*spec.Preparation) bool {
			now, err := s.owner(ctx)
			return err == nil && (now.Epoch != first.Epoch || now.Node != first.Node || now.Silent)
		}
	}
	if nodes, _ := answeringCopies(ctx, s); len(nodes) == 0 { // then the start does the work
		return nil
	}
	return func(p *spec.Preparation) bool {
		nodes, err := answeringCopies(ctx, s)
		return err == nil && p.Began && !slices.Contains(nodes, p.By)
	}
}

// endPreparation takes a request away, or leaves its failure.
func endPreparation(ctx context.Context, s *Service, wanted spec.Preparation, failure error) {
	_, _ = s.change(context.WithoutCancel(ctx), func(r *spec.DataRecord) { // else the next start ends it
		switch {
		case !wanted.Is(r.Next):
		case failure == nil:
			r.Next = nil
		default:
			r.Next.Failure = fmt.Sprintf("%.600s", failure)
		}
	})
}

// servePreparations carries the requests out, one at a time. uid is that of the command.
func (k *DataWatch) servePreparations(ctx context.Context, uid uint32) {
	var seen *spec.Preparation
	for wait.For(ctx, time.Second) == nil {
		next := k.record.Load().Next
		if next != nil && !next.Is(seen) && k.Release.InCopies() { // the preparer sees only its own container
			_ = k.noteLayers(ctx) // the next regular look reports a failure
		}
		seen = next
		if next == nil || next.Began || next.Release.App != k.Release.App || next.Release.Check() != nil {
			continue
		}
		err := k.edit(ctx, func(r *spec.DataRecord) {
			if next.Is(r.Next) && !r.Next.Began {
				r.Next.Began, r.Next.By = true, k.Self.ID
				r.Started = k.Release // a copy may have failed its trial since
			}
		})
		if now := k.record.Load().Next; err == nil && next.Is(now) && now.By == k.Self.ID {
			k.prepare(ctx, *next, uid)
		}
	}
}

// prepare ends early with its request.
func (k *DataWatch) prepare(ctx context.Context, wanted spec.Preparation, uid uint32) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for wait.For(ctx, nextPace) == nil {
			if !wanted.Is(k.record.Load().Next) {
				cancel()
			}
		}
	}()
	var err error
	if wanted.Files {
		err = k.stageFiles(ctx, wanted.Release, uid)
	} else {
		err = newWorkshop(&k.Service, wanted.Release, k.record.Load()).getImages(ctx)
	}
	if err == nil && !wanted.Files { // the deploy must know of a database that is only seconds old
		err = k.noteLayers(ctx)
	}
	if ctx.Err() != nil { // that says nothing about the release
		err = nil
	}
	endPreparation(ctx, &k.Service, wanted, err)
}

func (k *DataWatch) stageFiles(ctx context.Context, named spec.Release, uid uint32) error {
	tree, err := openTree(ctx, &k.Service, uid)
	if err != nil {
		return err
	}
	defer tree.Close()
	return tree.Prepare(ctx, named.Files)
}

func (w *workshop) getImages(ctx context.Context) error {
	defer w.close()
	if err := w.open(ctx); err != nil {
		return err
	}
	if err := w.pin(ctx, w.config); err != nil {
		return err
	}
	if err := errors.Join(w.checkPort(ctx), w.checkHidden(ctx), w.checkShared(ctx)); err != nil {
		return err
	}
	_, err := w.change(ctx, w.noteBuilt)
	return err
}
