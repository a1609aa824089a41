package daemon

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/worker"
)

// addressLook is the interval for checking that this machine still has its address.
const addressLook = 10 * time.Second

// ownAddress is where the others reach this node. Safe for concurrent use.
type ownAddress struct {
	self honeyant.NodeID
	dir  config.Layout
	cfg  *config.Config
	log  *slog.Logger

	value atomic.Pointer[string] // host:port
}

// detect finds out where the others reach this node.
func (a *ownAddress) detect() error {
	known, err := cluster.LoadMap(a.dir.MapFile())
	if err != nil {
		return err
	}
	self, _ := known.Node(a.self)
	var peers []string
	if known != nil {
		for _, one := range known.Nodes {
			if one.ID != self.ID {
				peers = append(peers, one.Address)
			}
		}
	}
	address, err := a.cfg.KeepAddress(self.Address, peers)
	if err != nil {
		a.log.Warn("cannot save this node's address; the next start will detect it again", "address", address, "error", err)
	}
	a.value.Store(&address)
	return nil
}

// monitor follows changes of the machine's address, for example by DHCP.
func (a *ownAddress) monitor(ctx context.Context, moved func(to string)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-worker.After(addressLook):
		}
		was := *a.value.Load()
		if err := a.detect(); err != nil {
			a.log.Debug("address not looked at", "error", err)
			continue
		}
		if now := *a.value.Load(); now != was {
			a.log.Warn("this machine's address has changed", "was", was, "is", now)
			moved(now)
		}
	}
}

// get returns where the others reach this node.
func (a *ownAddress) get() string { return *a.value.Load() }
