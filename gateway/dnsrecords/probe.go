// A gateway checks the others at the addresses and ports that visitors use, all at the same time.

package dnsrecords

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const probeDeadline = 4 * time.Second

func probe(ctx context.Context, at netip.AddrPort, site spec.Site) bool {
	ctx, cancel := context.WithTimeout(ctx, probeDeadline)
	defer cancel()
	return site.Knock(ctx, at) == nil
}

func (k *Updater) probeAll(ctx context.Context, targets map[netip.AddrPort]spec.Site) map[string]bool {
	var mu sync.Mutex
	var probes sync.WaitGroup
	reaches := map[string]bool{}
	for at, site := range targets {
		probes.Go(func() {
			reached := k.probe(ctx, at, site)
			mu.Lock()
			defer mu.Unlock()
			reaches[at.String()] = reached
		})
	}
	probes.Wait()
	return reaches
}
