package fleet

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// wake asks a member for its status, and starts its daemon if that does not run. It is no error if
// the machine knows that it was removed.
func (h *host) wake(ctx context.Context) (err error) {
	if h.removed {
		return nil
	}
	h.view, err = h.status(ctx)
	if waits := h.checkWaits(ctx, err); waits != nil {
		return waits
	}
	switch {
	case err == nil, errors.Is(err, honeyant.Unavailable), ctx.Err() != nil, h.failsAsRemoved(ctx, err):
	case h.encrypted() && !h.has(ctx, h.keyFile):
		return errors.New("its disks are encrypted, and it waits for the key. Send that with honeyant up --key-file")
	default:
		h.say("honeyant is installed, but does not run: starting it")
		h.view, err = h.start(ctx, "start")
		h.woken = true
	}
	if h.removed = h.failsAsRemoved(ctx, err); h.removed {
		return nil
	}
	return err
}

// failsAsRemoved reports whether a command has failed on a machine whose daemon has recorded its
// removal from the colony. A machine that does not answer has not.
func (h *host) failsAsRemoved(ctx context.Context, failure error) bool {
	if failure == nil || errors.Is(failure, honeyant.Unavailable) {
		return false
	}
	_, err := h.do(ctx, call{words: []string{"there", removedFile}})
	return err == nil
}

// viewOf returns a status of a colony from the named machines: the leader's, if one has that.
func (f *fleet) viewOf(cluster string) (best *api.Status) {
	for _, h := range f.hosts {
		if s := &h.view; s.Cluster == cluster && !h.removed && (best == nil || best.Leader == "" && s.Leader != "") {
			best = s
		}
	}
	return best
}

// findRemoved marks the machines that have no leader because the leader does not list them. With an
// older program they never learn that themselves.
func (f *fleet) findRemoved() {
	for _, h := range f.hosts {
		if h.removed || h.view.Self == "" || h.view.Leader != "" {
			continue
		}
		s := f.viewOf(h.view.Cluster)
		h.removed = s.Leader != "" && !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == h.view.Self })
	}
}
