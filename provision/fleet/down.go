package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/loss"
)

const nodeDir = "/var/lib/honeyant/"

// settleTime is for an election, or a change of voters. Tests shorten it.
var settleTime = 15 * time.Second

// Down drains each machine, removes it from its colony, and uninstalls everything that Up
// installed. With force it also ends a colony, uninstalls machines that cannot hand over their
// data, and leaves a colony weaker than it should be. It tells o.Confirm each cost beforehand. It
// never takes the last copy of a file from a colony that works and goes on. Errors: NotPermitted if
// nothing was changed.
func Down(ctx context.Context, o Options, force bool) error {
	f, err := newFleet(o)
	if err != nil {
		return err
	}
	defer f.close()
	if err := f.look(ctx); err != nil {
		return err
	}
	silent, err := f.survey(ctx)
	if err != nil {
		return err
	}
	p := f.planDown(silent)
	if len(p.refusal) > 0 {
		err = loss.Loss{What: strings.Join(p.refusal, ".\n") + ".", Flag: "--force", Named: force}.Check()
	}
	if err != nil {
		return honeyant.E("fleet", honeyant.NotPermitted, "", errors.New(honeyant.Plain(err)))
	}
	if err := f.agree(strings.Join(p.costs, "\n")); err != nil {
		return err
	}
	for _, h := range p.leave {
		if err = (&departure{fleet: f, host: h, force: force}).leave(ctx); err == nil {
			err = f.uninstall(ctx, h)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
	}
	// All stop at once, so that none waits for a leader that has gone.
	f.each(func(h *host) error {
		if !h.member || !slices.Contains(p.abandon, h) {
			return nil
		}
		return f.halt(ctx, h)
	})
	for _, h := range p.abandon {
		if err = h.err; err == nil {
			err = f.uninstall(ctx, h)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
	}
	return nil
}

// agree tells the person a cost, and fails unless they accept it.
func (f *fleet) agree(cost string) error {
	if f.o.Confirm == nil {
		f.say(nil, "%s", cost)
		return nil
	}
	return f.o.Confirm(cost)
}

// uninstall deletes the program and the node's directory.
func (f *fleet) uninstall(ctx context.Context, h *host) error {
	if h.sum == "" && !h.member {
		f.say(h, "has no honeyant")
		f.forget(h)
		return nil
	}
	if err := f.removeGateway(ctx, h); err != nil {
		return err
	}
	said, err := h.do(ctx, call{words: []string{"remove"}})
	if err != nil {
		return err
	}
	if name, ok := strings.CutPrefix(strings.TrimSpace(said), "package "); ok {
		f.say(h, "uninstalled, except for the package %s: remove that with your package manager", name)
	} else {
		f.say(h, "honeyant is uninstalled")
	}
	f.forget(h)
	return nil
}

// halt stops a daemon and frees its mount points, which needs no colony.
func (f *fleet) halt(ctx context.Context, h *host) error {
	if err := h.withdraw(ctx); err != nil { // the machine goes all the same
		f.say(h, "its services may not have stopped: %s", honeyant.Plain(err))
	}
	if err := f.stopGateway(ctx, h); err != nil {
		return err
	}
	f.say(h, "stopping honeyant")
	if err := h.stop(ctx); err != nil {
		return err
	}
	var saved []api.MountStatus
	text, _ := h.do(ctx, call{words: []string{"mounts"}}) // there may be none
	_ = json.Unmarshal([]byte(text), &saved)
	for _, path := range mountPoints(&api.Status{Mounts: append(saved, h.view.Mounts...), Missing: h.view.Missing}) {
		if _, err := h.do(ctx, call{words: []string{"present", "umount", path}}); err != nil {
			f.say(h, "%s may still be a mount point: %s", path, honeyant.Plain(err))
		}
	}
	return ctx.Err()
}

func mountPoints(s *api.Status) (paths []string) {
	for _, m := range s.Mounts {
		paths = append(paths, m.Path)
	}
	for _, m := range s.Missing {
		paths = append(paths, m.Path)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}
