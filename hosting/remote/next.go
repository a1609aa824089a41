//go:build linux && !desk

// This file runs a command with a release that is not live yet, while the copies of another serve.

package remote

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
)

// enterNext takes the definition of Target.Next, or that of the live release if it has containers.
func (h *Host) enterNext(ctx context.Context, e *entrance, d *definition, c Command) error {
	next, err := spec.LoadRelease(ctx, h.Colony, c.App, c.Next)
	switch {
	case err != nil:
		return err
	case !next.Named().InCopies() || !d.Release.InCopies() || len(c.Args) == 0:
		return failure(honeyant.Invalid, "release %d of %s cannot run that beside the live one", c.Next, c.App)
	case next.Spec.Dockerfile:
		return h.enterNextImage(ctx, e, d, &next)
	}
	if err := e.enterApp(ctx, h.Colony, next.Named()); err != nil {
		return err
	}
	e.args = isolation.WithShell(e.args)
	e.view.Files, err = h.Unpack(ctx, next.Named(), d.UID)
	return err
}

func (h *Host) enterNextImage(ctx context.Context, e *entrance, live *definition, next *spec.ReleaseRecord) error {
	all, err := compose.Of(e.mount+e.path, live.Command).OfCopy(live.Release).Containers(ctx)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all, func(c compose.Container) bool { return c.State == "running" })
	if at < 0 {
		return failure(honeyant.NotExist, "no copy of %s runs there; deploy again", next.App)
	}
	e.markContainer("")
	e.args, err = h.Container(ctx, h.Colony, next, all[at], e.args, e.mark)
	return err
}
