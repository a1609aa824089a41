package torture

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/wait"
)

// What gateways and commands do with the colony's sites, users and certificates.

// registryDeadline is that of a file call.
const registryDeadline = 30 * time.Second

// changeRegistry sets one of the machine's entries, and reads anybody's.
func changeRegistry(p *program) {
	p.do(op{Do: put, Key: p.key(p.Machine, p.chance.IntN(filesPerMachine)), Value: unique()}, func(o *op) error {
		ctx, cancel := context.WithTimeout(context.Background(), registryDeadline)
		defer cancel()
		return p.registry().Put(ctx, o.Key, strconv.AppendInt(nil, o.Value, 10))
	})
	for range 3 {
		p.getEntry(p.key(p.anyMachine(), p.chance.IntN(filesPerMachine)))
		p.rest(100 * time.Millisecond)
	}
}

func (p *program) registry() registry.Client {
	if p.daemon == nil {
		p.daemon = api.NewClient(p.NodeDir)
	}
	return registry.Client{Call: p.daemon.Call}
}

// getEntry waits for a leader in an audit, where each error is a finding.
func (p *program) getEntry(key string) {
	p.do(op{Do: get, Key: key}, func(o *op) error {
		ctx, cancel := context.WithTimeout(context.Background(), registryDeadline)
		defer cancel()
		e, err := p.registry().Get(ctx, key)
		for p.audits() && errors.Is(err, honeyant.Unavailable) && wait.For(ctx, time.Second) == nil {
			e, err = p.registry().Get(ctx, key)
		}
		if err == nil && e.Version != 0 {
			o.Value, err = strconv.ParseInt(string(e.Value), 10, 64)
		}
		return err
	})
}

func auditRegistry(p *program) {
	for _, key := range p.changed() {
		p.getEntry(key)
	}
}
