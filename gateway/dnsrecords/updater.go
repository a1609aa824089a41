// Package dnsrecords lets visitors find a living gateway. It looks up where the names of sites
// point. With a provider's key, the gateways check one another, and one of them keeps the address
// records. While the colony does not answer, no record changes.
package dnsrecords

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	surveyPace = 3 * time.Second
	// machinePace stretches that in a large colony, where each gateway asks all machines.
	machinePace    = 100 * time.Millisecond
	surveyDeadline = 10 * time.Second
)

// Updater is one gateway's part. It is safe for concurrent use.
type Updater struct {
	registry registry.Client
	log      *slog.Logger
	names    *resolver
	probe    func(context.Context, netip.AddrPort, spec.Site) bool
	open     func(spec.DNSProvider) (provider, error)
	instance string // by which it finds its own report among the machines'

	mu      sync.Mutex
	version uint64 // of the provider's entry
	reaches map[string]bool
	edited  spec.DNSReport
	own     spec.GatewayReport // the latest
	steers  bool
}

// Start runs an Updater until ctx ends. The registry's Call must also reach hosting.machines.
func Start(ctx context.Context, c registry.Client, log *slog.Logger) *Updater {
	k := newUpdater(c, log)
	go k.names.run(ctx)
	go k.run(ctx)
	return k
}

func newUpdater(c registry.Client, log *slog.Logger) *Updater {
	open := func(p spec.DNSProvider) (provider, error) { return newProvider(p, http.DefaultClient) }
	return &Updater{registry: c, log: log, names: newResolver(), probe: probe, open: open, instance: rand.Text()}
}

// Report completes the gateway's report. It does not wait.
func (k *Updater) Report(r *spec.GatewayReport) {
	k.names.fill(r.Sites)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.own = *r
	if k.version != 0 {
		own := k.edited
		own.Version, own.Instance, own.Reaches = k.version, k.instance, k.reaches
		r.DNS = &own
	}
}

// Steers reports whether the colony kept all records of all names when it last answered.
func (k *Updater) Steers() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.version != 0 && k.steers
}

func (k *Updater) change(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

// run keeps the records with whichever provider the registry has.
func (k *Updater) run(ctx context.Context) {
	var running uint64
	var known bool
	stop := func() {}
	k.registry.Follow(ctx, spec.DNSProviderKey, func(ctx context.Context) error {
		limited, cancel := context.WithTimeout(ctx, surveyDeadline)
		defer cancel()
		p, version, err := spec.LoadDNSProvider(limited, k.registry)
		if err != nil || known && version == running {
			return err
		}
		k.names.hold(version != 0)
		stop()
		known, running = true, version
		stop = k.begin(ctx, p, version)
		return nil
	}, nil)
	stop()
}

func (k *Updater) begin(ctx context.Context, p spec.DNSProvider, version uint64) (stop func()) {
	k.change(func() { k.version, k.reaches, k.edited = version, nil, spec.DNSReport{} })
	ctx, cancel := context.WithCancel(ctx)
	var loops sync.WaitGroup
	if version != 0 {
		// Each takes only the latest, so that neither a dead gateway nor a slow provider holds up
		// the surveys.
		targets, verdicts := make(chan map[netip.AddrPort]spec.Site, 1), make(chan map[string]recordPlan, 1)
		loops.Go(func() { k.scanLoop(ctx, targets, verdicts) })
		loops.Go(func() { k.probeLoop(ctx, targets) })
		loops.Go(func() { k.editLoop(ctx, p, verdicts) })
	}
	return func() {
		cancel()
		loops.Wait()
	}
}

// offer replaces what waits in a channel of size 1. It has one sender.
func offer[T any](c chan T, v T) {
	select {
	case <-c:
	default:
	}
	c <- v
}

// scanLoop sends nil for the plans while another gateway acts.
func (k *Updater) scanLoop(ctx context.Context, targets chan map[netip.AddrPort]spec.Site, verdicts chan map[string]recordPlan) {
	defer close(targets)
	defer close(verdicts)
	var past history
	for pace := time.Duration(0); wait.For(ctx, pace) == nil; {
		var machines []spec.Machine
		limited, cancel := context.WithTimeout(ctx, surveyDeadline)
		err := spec.HostingMachinesMethod.Query(limited, k.registry.Call, &machines)
		cancel()
		pace = max(surveyPace, time.Duration(len(machines))*machinePace)
		s := newGatewayScan(machines)
		self := slices.IndexFunc(s.gateways, func(m spec.Machine) bool {
			g := m.Report.Gateway
			return g != nil && g.DNS != nil && g.DNS.Instance == k.instance
		})
		k.names.release(s)
		if err != nil || self < 0 {
			k.leaveReport(ctx, machines)
			continue
		}
		if err := k.readLeftReports(ctx, s); err != nil {
			continue
		}
		k.change(func() { k.steers = s.keepsAll(k.steers) })
		offer(targets, s.targets(self))
		var now map[string]recordPlan
		now, past = s.judge(past, time.Now())
		if !s.acts(self) {
			now = nil
		}
		offer(verdicts, now)
	}
}

func (k *Updater) probeLoop(ctx context.Context, targets <-chan map[netip.AddrPort]spec.Site) {
	for all := range targets {
		reaches := k.probeAll(ctx, all)
		if ctx.Err() == nil {
			k.change(func() { k.reaches = reaches })
		}
	}
}

func (k *Updater) editLoop(ctx context.Context, p spec.DNSProvider, verdicts <-chan map[string]recordPlan) {
	var e *editor
	for now := range verdicts {
		if now == nil || ctx.Err() != nil {
			e = nil // what it knew of the records will be out of date
			k.change(func() { k.edited = spec.DNSReport{} })
			continue
		}
		if e == nil {
			e = &editor{registry: k.registry, log: k.log, names: map[string]*nameState{}, open: func() (provider, error) { return k.open(p) }}
		}
		if err := e.pass(ctx, now); err != nil {
			k.log.Debug("the colony does not answer, so DNS stays as it is", "error", err.Error())
		}
		report := e.report(p)
		k.change(func() { k.edited = report })
	}
}
