// This file orders a certificate when a name's address appears or changes, since authorities allow
// few failed validations. Unless the staging authority has just accepted the name, the whole colony
// sends the real one at most one failing order a day.

package credentials

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	addressPace = 10 * time.Second

	// The pause after a failed order grows with the time since the address has changed.
	minOrderPause = 30 * time.Second
	maxOrderPause = 30 * time.Minute

	// If a name points to a gateway and still fails, its owner is probably about to open a port.
	// So the pause stays short for a while, within the staging authority's limit on orders.
	briskTime    = 3 * time.Hour
	briskPause   = time.Minute
	pausePerName = 20 * time.Second

	// An authority may see an address that this machine cannot, as with split-horizon DNS. So a
	// name without one is also tried, but rarely, and at the staging authority first.
	minBlindPause = time.Hour
	maxBlindPause = 24 * time.Hour

	// directPause lies between two orders for a name that skip the staging authority.
	directPause = 24 * time.Hour

	// maxForeignChanges bounds the changes that hasten an order although they name no gateway. A
	// proxy or a NAT has such an address, but a former host may rotate its addresses all day.
	maxForeignChanges = 5
)

var errNoAddress = errors.New("its name has no address yet")

// Observer connects orders to the rest of the gateway.
type Observer struct {
	// Addresses returns where a name points. known is false if that cannot be found out.
	Addresses func(ctx context.Context, name string) (addresses []string, known bool)
	// Failed gets the reason why a name has no new certificate, or nil if the last one is void.
	Failed func(name string, err error)
}

// orderer is the issuer of one configuration.
type orderer interface {
	serves(name string) bool
	needsAddress() bool
	hasStaging() bool
	// order asks the staging authority first, if there is one, unless attempt is 0.
	order(ctx context.Context, request *x509.CertificateRequest, attempt int) (*certmagic.IssuedCertificate, error)
}

type orders struct {
	Observer
	registry registry.Client
	failing  atomic.Int64 // pursuits

	mu     sync.Mutex
	loaded []orderer // the newest last
}

func newOrders(r registry.Client) *orders {
	unknown := func(context.Context, string) ([]string, bool) { return nil, false }
	return &orders{Observer: Observer{Addresses: unknown, Failed: func(string, error) {}}, registry: r}
}

func (o *orders) add(a orderer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Contains(o.loaded, a) {
		o.loaded = append(o.loaded, a)
	}
}

func (o *orders) remove(a orderer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.loaded = slices.DeleteFunc(o.loaded, func(other orderer) bool { return other == a })
}

// ordererOf returns nil if the site is gone. A renewal outlasts the configuration that began it.
func (o *orders) ordererOf(name string) orderer {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, a := range slices.Backward(o.loaded) {
		if a.serves(name) {
			return a
		}
	}
	return nil
}

// pursuit is the state of the orders for one certificate.
type pursuit struct {
	name      string
	orderer   orderer
	addresses []string
	missing   bool // the name is known to have no address
	foreign   bool // it has addresses, and none is a gateway's
	changes   int
	attempts  int
	failure   error     // of the last order
	since     time.Time // of the last change
	due       time.Time
}

// pursue returns a certificate, unless the context ends or the site goes.
func (o *orders) pursue(ctx context.Context, request *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	p := &pursuit{name: request.DNSNames[0]}
	defer func() {
		if p.failure != nil {
			o.failing.Add(-1)
		}
		o.Failed(p.name, nil)
	}()
	for {
		current := o.ordererOf(p.name)
		if current == nil {
			return nil, context.Canceled
		}
		o.observe(ctx, p, current)
		if ctx.Err() == nil && !time.Now().Before(p.due) {
			issued, err := o.try(ctx, p, request)
			if err == nil {
				return issued, nil
			}
		}
		if err := wait.For(ctx, addressPace); err != nil {
			return nil, err
		}
	}
}

// observe begins the schedule anew if the configuration or the address has changed.
func (o *orders) observe(ctx context.Context, p *pursuit, current orderer) {
	changed := current != p.orderer
	p.orderer = current
	if addresses, known := o.Addresses(ctx, p.name); known {
		missing := len(addresses) == 0 && current.needsAddress()
		if !slices.Equal(addresses, p.addresses) {
			p.changes++
			p.foreign = len(addresses) > 0 && !o.namesGateway(ctx, addresses)
			changed = changed || p.changes <= maxForeignChanges || !p.foreign
		}
		changed = changed || missing != p.missing
		p.addresses, p.missing = addresses, missing
	}
	if !changed {
		return
	}
	p.since, p.due = time.Now(), time.Now()
	if p.missing {
		p.due = p.due.Add(minBlindPause)
		o.Failed(p.name, errNoAddress)
	} else {
		o.Failed(p.name, nil)
	}
}

func (o *orders) namesGateway(ctx context.Context, addresses []string) bool {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	var machines []spec.Machine
	if spec.HostingMachinesMethod.Query(ctx, o.registry.Call, &machines) != nil {
		return true // one order too many does less harm
	}
	named := func(address string) bool { return slices.Contains(addresses, address) }
	return slices.ContainsFunc(machines, func(m spec.Machine) bool {
		return m.Report.Gateway != nil && slices.ContainsFunc(m.Report.Gateway.Addresses, named)
	})
}

func (o *orders) try(ctx context.Context, p *pursuit, request *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	p.attempts++
	attempt := p.attempts
	if p.deservesDirectOrder() && o.claimDirectOrder(ctx, p.name) {
		attempt = 0
	}
	issued, err := p.orderer.order(ctx, request, attempt)
	if err == nil {
		o.forgetDirectOrder(ctx, p.name)
		return issued, nil
	}
	if p.failure == nil {
		o.failing.Add(1)
	}
	p.failure = err
	p.due = time.Now().Add(p.pause(o.failing.Load()))
	if ctx.Err() == nil && !p.missing {
		o.Failed(p.name, err)
	}
	return nil, err
}

// deservesDirectOrder saves the day's order for the right address, since the staging authority may
// be down or out of orders then. A proxy's address gets it once that has happened.
func (p *pursuit) deservesDirectOrder() bool {
	return !p.missing && (!p.foreign || p.failure != nil && !failedValidation(p.failure))
}

func failedValidation(err error) bool {
	problem, _ := errors.AsType[acme.Problem](err)
	_, invalid := problem.Resource.(acme.Authorization)
	return invalid
}

// pause follows a failed order. failing counts this gateway's names that have had one.
func (p *pursuit) pause(failing int64) time.Duration {
	age := time.Since(p.since)
	usual := min(max(age/2, minOrderPause), maxOrderPause)
	_, afterStaging := errors.AsType[certmagic.ErrNoRetry](p.failure)
	invalid := failedValidation(p.failure)
	switch {
	case p.missing:
		return min(max(age, minBlindPause), maxBlindPause)
	case invalid && afterStaging: // staging remembers its success, and no longer shields the real one
		return maxOrderPause
	case invalid && !p.foreign && age < briskTime && p.orderer.hasStaging():
		return min(usual, max(briskPause, time.Duration(failing)*pausePerName))
	}
	return usual
}

func directKey(name string) string { return lockKey("ordered_" + name) }

var errOrderedLately = errors.New("the real authority was asked lately")

// claimDirectOrder notes the order before it is placed, so that reloads and restarts cost no more.
func (o *orders) claimDirectOrder(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	return o.registry.Update(ctx, directKey(name), func(old []byte) ([]byte, error) {
		var last time.Time
		if last.UnmarshalText(old) == nil && time.Since(last).Abs() < directPause {
			return nil, errOrderedLately
		}
		return time.Now().UTC().MarshalText()
	}) == nil
}

func (o *orders) forgetDirectOrder(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockDeadline)
	defer cancel()
	_ = o.registry.Put(ctx, directKey(name), nil) // it lapses anyway
}
