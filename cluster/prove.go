package cluster

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	proveWait  = 5 * time.Second  // for a node to answer at its new address
	proveAgain = 15 * time.Second // between two tries
)

// proof is what the leader found out about an address that a node announced.
type proof struct {
	address string
	tried   time.Time
	asking  bool
	good    bool
}

// proven reports whether the node answers at the address that it announced; if that is not known
// yet it is found out in the background. The caller holds mu.
func (t *Tracker) proven(id honeyant.NodeID, h *heartbeatState, address string, now time.Time) bool {
	if t.o.Reaches == nil {
		return true
	}
	p := &h.proof
	if p.asking || p.address == address && (p.good || now.Sub(p.tried) < proveAgain) {
		return p.good && p.address == address
	}
	first := p.address != address
	*p = proof{address: address, tried: now, asking: true}
	t.wg.Go(func() {
		ctx, cancel := context.WithTimeout(t.ctx, proveWait)
		defer cancel()
		err := t.o.Reaches(ctx, id, address)
		t.mu.Lock()
		defer t.mu.Unlock()
		p.asking, p.good = false, err == nil
		if err == nil {
			wait.Wake(t.wake)
		} else if first {
			t.o.Log.Warn("a node announces an address at which it does not answer; the colony keeps the one that it has", "node", id, "address", address, "error", err)
		}
	})
	return false
}
