package fleet

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant/api"
)

// isClient reports whether the machine is a member that only uses files.
func (h *host) isClient() bool { return h.client || fromClient(&h.view) }

func fromClient(s *api.Status) bool {
	return slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == s.Self && n.Client })
}

// neverServes reports whether a node can take over neither data nor a vote.
func neverServes(n api.NodeStatus) bool { return n.Client || isLaptop(n) }

// checkEntry returns why the new machines can neither join through first nor begin a colony.
func (f *fleet) checkEntry(first *host, plan Plan) error {
	joining := slices.ContainsFunc(f.hosts, func(h *host) bool { return !h.member })
	switch {
	case first == nil && plan.Client:
		return errors.New("clients need a colony to join; also name one of its machines. Nothing was changed")
	case first == nil && f.founder() == nil:
		return errAllHidden
	case first != nil && first.isClient() && joining:
		return errors.New("a client admits nobody; also name a member that is not a client. Nothing was changed")
	}
	for _, h := range f.hosts {
		if plan.Client && h.member && !h.isClient() {
			f.say(h, "is a member already, and keeps all its rights")
		}
	}
	return nil
}

// administrator returns a machine that is not a client, if there is one, and else preferred.
func administrator(ctx context.Context, hosts []*host, preferred *host) *host {
	for _, h := range append([]*host{preferred}, hosts...) {
		if s, err := h.status(ctx); err == nil && !fromClient(&s) {
			return h
		}
	}
	return preferred
}
