package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
)

const (
	nodeDir   = "/var/lib/honeyant/"
	drainTime = 24 * time.Hour  // for a whole machine
	stuckTime = 2 * time.Minute // for which a drain may move nothing
)

// Down drains each machine, removes it from its colony, and uninstalls everything that Up
// installed. With force it uninstalls even if the colony is unreachable or this is its last
// machine; data stored only there is lost.
func Down(ctx context.Context, o Options, force bool) error {
	f, err := newFleet(o)
	if err != nil {
		return err
	}
	defer f.close()
	if err := f.look(ctx); err != nil {
		return err
	}
	relays := slices.DeleteFunc(slices.Clone(f.hosts), (*host).hidden) // last: the others need them to leave
	for _, h := range append(slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return !h.hidden() }), relays...) {
		if err := f.down(ctx, h, force); err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
		f.forget(h)
	}
	return nil
}

func (f *fleet) down(ctx context.Context, h *host, force bool) error {
	switch {
	case h.sum == "" && !h.member:
		f.say(h, "has no honeyant")
		return nil
	case h.member && !h.removed:
		if err := f.leave(ctx, h, force); err != nil {
			return err
		}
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
		return nil
	}
	f.say(h, "honeyant is uninstalled")
	return nil
}

// leave takes a machine out of the colony.
func (f *fleet) leave(ctx context.Context, h *host, force bool) error {
	s, err := h.status(ctx)
	if err != nil && !errors.Is(err, honeyant.Unavailable) {
		s, err = h.start(ctx, "start")
	}
	if err != nil {
		if force {
			f.say(h, "uninstalling without the colony's consent: %s", honeyant.Plain(err))
			return nil
		}
		return fmt.Errorf("cannot reach the colony from there: %w\nIf the machine is already removed, or you are ending the colony, use honeyant down --force", err)
	}
	if len(s.Nodes) == 1 {
		if !force {
			return honeyant.E("fleet", honeyant.NotPermitted, "", errors.New("it is the last machine of the colony, so all files would be lost. Copy them out (honeyant help copying), then run honeyant down --force"))
		}
		return f.unmount(ctx, h, &s)
	}
	if err := f.drain(ctx, h, s.Self); err != nil {
		return err
	}
	if err := f.unmount(ctx, h, &s); err != nil {
		return err
	}
	f.say(h, "leaves the colony")
	err = h.until(ctx, joinTime, func() error { // a leader hands over first
		_, err := h.do(ctx, call{words: []string{"present", "node", "remove", s.Self, "--yes"}})
		return err
	})
	if err != nil {
		return err
	}
	_, err = h.do(ctx, call{words: []string{"note", "removed"}})
	return err
}

func (f *fleet) unmount(ctx context.Context, h *host, s *admin.Status) error {
	if err := f.stopGateway(ctx, h); err != nil {
		return err
	}
	var paths []string
	for _, m := range s.Mounts {
		paths = append(paths, m.Path)
	}
	for _, m := range s.Missing {
		paths = append(paths, m.Path)
	}
	for _, path := range paths {
		if _, err := h.do(ctx, call{words: []string{"present", "umount", path}}); err != nil {
			return err
		}
	}
	return nil
}

// drain moves a machine's data to the others and waits until that is complete.
func (f *fleet) drain(ctx context.Context, h *host, node string) error {
	var show struct{ Stores []admin.StoreStatus }
	if err := h.ask(ctx, &show, call{words: []string{"present", "node", "show", node, "--json"}}); err != nil {
		return err
	}
	if len(show.Stores) > 0 {
		f.say(h, "copying its data to the other machines")
		if err := f.watchDrain(ctx, h, node); err != nil {
			_, _ = h.do(context.WithoutCancel(ctx), call{words: []string{"present", "node", "drain", node, "--undo"}}) // else it stays empty, which costs nothing but room
			return fmt.Errorf("%w\nIt stays in the colony as it was", err)
		}
	}
	for _, store := range show.Stores {
		if store.Path != "" && !strings.HasPrefix(store.Path, nodeDir) {
			f.say(h, "%s was left in place; it holds no file data and can be deleted", store.Path)
		}
	}
	return h.until(ctx, wholeTime, func() error {
		s, err := h.status(ctx)
		switch {
		case err != nil:
			return err
		case !s.Heal.Current:
			return errors.New("the colony is still verifying the copies; run the command again in a while")
		case s.Health != "ok":
			return fmt.Errorf("the colony may still need this machine. %s", strings.Join(s.Summary, " "))
		}
		return nil
	})
}

// watchDrain reports a drain's progress, and gives up when it stalls.
func (f *fleet) watchDrain(ctx context.Context, h *host, node string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var last atomic.Value
	last.Store("")
	stuck := time.AfterFunc(stuckTime, func() {
		cancel(fmt.Errorf("the drain has stalled. Add a machine, make room, or keep fewer copies (honeyant policy set PATH copies=1). Last progress: %s", last.Load()))
	})
	defer stuck.Stop()
	_, err := h.do(ctx, call{words: []string{"present", "node", "drain", node, "--yes"}, limit: drainTime, each: func(line string) {
		stuck.Reset(stuckTime)
		last.Store(line)
		f.say(h, "%s", line)
	}})
	if why := context.Cause(ctx); why != nil && !errors.Is(why, context.Canceled) {
		return why
	}
	return err
}
