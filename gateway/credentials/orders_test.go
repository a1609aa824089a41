package credentials

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

const gatewayAddress = "203.0.113.1"

// outside plays DNS, a real authority and its staging one.
type outside struct {
	mu         sync.Mutex
	addresses  func() []string // nil while the resolver fails
	reachable  bool
	remembered bool // staging has validated the name before
	noStaging  bool // the authority has none
	outage     bool // of staging
	real       int  // failed orders
	staging    int
	reason     error
}

func (w *outside) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (*outside) serves(string) bool { return true }
func (*outside) needsAddress() bool { return true }
func (w *outside) hasStaging() bool { return !w.noStaging }

func (w *outside) order(_ context.Context, _ *x509.CertificateRequest, attempt int) (*certmagic.IssuedCertificate, error) {
	time.Sleep(10 * time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	invalid := acme.Problem{Resource: acme.Authorization{}}
	switch {
	case w.outage && attempt > 0:
		return nil, acme.Problem{Status: 429}
	case w.reachable:
		return &certmagic.IssuedCertificate{}, nil
	case attempt == 0, w.noStaging:
		w.real++
	case w.remembered:
		w.real++
		return nil, certmagic.ErrNoRetry{Err: invalid}
	default:
		w.staging++
	}
	return nil, invalid
}

func (w *outside) gateway(r registry.Client) *orders {
	o := newOrders(registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if method != "hosting.machines" {
			return r.Call(ctx, method, params, result)
		}
		*result.(*[]spec.Machine) = []spec.Machine{{Report: spec.Report{Gateway: &spec.GatewayReport{Addresses: []string{gatewayAddress}}}}}
		return nil
	}})
	o.Failed = func(_ string, err error) { w.change(func() { w.reason = err }) }
	o.Addresses = func(context.Context, string) (addresses []string, known bool) {
		w.change(func() {
			if w.addresses != nil {
				addresses, known = w.addresses(), true
			}
		})
		return addresses, known
	}
	o.add(w)
	return o
}

func at(addresses ...string) func() []string { return func() []string { return addresses } }

var request = &x509.CertificateRequest{DNSNames: []string{"example.org"}}

func TestACertificateFollowsTheAddress(t *testing.T) {
	rotating := func() []string { return []string{fmt.Sprint("198.51.100.", time.Now().Unix()%251)} }
	for name, c := range map[string]struct {
		before, after func() []string
		remembered    bool
		late, within  time.Duration
		real, staging int // failed orders, at most
	}{
		"no address":               {at(), at(gatewayAddress), false, 50 * time.Minute, time.Minute, 0, 0},
		"no address for days":      {at(), at(gatewayAddress), false, 100 * time.Hour, time.Minute, 0, 10},
		"a proxy or NAT":           {at(), at("192.0.2.1"), false, 10 * time.Minute, time.Minute, 0, 0},
		"a former host":            {at("198.51.100.1"), at("192.0.2.1"), false, 10 * time.Hour, time.Minute, 0, 35},
		"rotating addresses":       {rotating, at(gatewayAddress), false, 10 * time.Hour, time.Minute, 0, 40},
		"staging has validated it": {at("198.51.100.1"), at(gatewayAddress), true, time.Hour, time.Minute, 3, 0},
		"closed ports":             {at(gatewayAddress), at(gatewayAddress), false, 2 * time.Minute, 2 * time.Minute, 1, 4},
		"ports opened hours later": {at(gatewayAddress), at(gatewayAddress), false, 150 * time.Minute, 2 * time.Minute, 1, 135},
		"no resolver":              {nil, nil, false, 0, time.Minute, 0, 0},
		"split horizon":            {at(), at(), false, 0, minBlindPause + time.Minute, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, w := registrytest.New(), &outside{addresses: c.before, remembered: c.remembered}
				time.AfterFunc(c.late, func() { w.change(func() { w.addresses, w.reachable = c.after, true }) })
				ctx, cancel := context.WithTimeout(t.Context(), c.late+c.within)
				defer cancel()
				_, err := w.gateway(r).pursue(ctx, request)
				if err != nil || w.real > c.real || w.staging > c.staging || w.reason != nil {
					t.Errorf("%v after %d failures at the real authority and %d at staging; it reports %v", err, w.real, w.staging, w.reason)
				}
				if left, _ := r.List(t.Context(), registry.Locks); len(left) > 0 {
					t.Errorf("it leaves %s behind", left[0].Key)
				}
			})
		})
	}
}

func TestACertificateComesWhileStagingIsDown(t *testing.T) {
	for _, address := range []string{gatewayAddress, "192.0.2.1"} {
		synctest.Test(t, func(t *testing.T) {
			w := &outside{addresses: at("198.51.100.1")}
			time.AfterFunc(time.Hour, func() { w.change(func() { w.addresses, w.reachable, w.outage = at(address), true, true }) })
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour+2*time.Minute)
			defer cancel()
			if _, err := w.gateway(registrytest.New()).pursue(ctx, request); err != nil {
				t.Errorf("at %s: %v", address, err)
			}
		})
	}
}

func TestClosedPortsCostFewOrdersWhereThoseAreScarce(t *testing.T) {
	for names, w := range map[int]*outside{1: {noStaging: true}, 100: {}} {
		synctest.Test(t, func(t *testing.T) {
			w.addresses = at(gatewayAddress)
			o := w.gateway(registrytest.New())
			ctx, cancel := context.WithTimeout(t.Context(), briskTime)
			defer cancel()
			var all sync.WaitGroup
			for i := range names {
				all.Go(func() {
					_, _ = o.pursue(ctx, &x509.CertificateRequest{DNSNames: []string{fmt.Sprint(i, ".example.org")}})
				})
			}
			all.Wait()
			if each := (w.real + w.staging) / names; each > 17 || o.failing.Load() != 0 {
				t.Errorf("%d names cost %d orders each, and %d still count as failing", names, each, o.failing.Load())
			}
		})
	}
}

func TestReloadsCostTheRealAuthorityNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := registrytest.New()
		for _, w := range []*outside{{addresses: at()}, {addresses: at(gatewayAddress)}} {
			for range 10 {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(25*time.Second, func() {
					w.change(func() {
						if w.reason == nil || errors.Is(w.reason, errNoAddress) != (w.addresses() == nil) {
							t.Errorf("at %q it reports %v", w.addresses(), w.reason)
						}
					})
					cancel()
				})
				_, _ = w.gateway(r).pursue(ctx, request)
			}
			if want := len(w.addresses()); w.real != want || w.staging != 9*want {
				t.Errorf("at %q: %d failures at the real authority, and %d at staging", w.addresses(), w.real, w.staging)
			}
		}
	})
}

// certmagic does not end a renewal at a reload.
func TestARenewalFollowsTheConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := &outside{addresses: at(gatewayAddress)}
		o := old.gateway(registrytest.New())
		for _, next := range []orderer{&outside{reachable: true}, nil} {
			o.loaded = []orderer{old}
			time.AfterFunc(5*time.Hour, func() {
				if next != nil {
					o.add(next)
				}
				o.remove(old)
			})
			began := time.Now()
			_, err := o.pursue(t.Context(), request)
			if took := time.Since(began) - 5*time.Hour; took > time.Minute || (err == nil) != (next != nil) {
				t.Errorf("%v, %v after the reload", err, took)
			}
		}
	})
}

func TestOnlyAuthoritiesOfACMEArePursued(t *testing.T) {
	first := object{"module": "acme"}
	for want, policy := range map[string]object{
		"[honeyant_acme]":      {},
		"[honeyant_acme acme]": {"issuers": []any{first, first}},
		"[acme internal]":      {"issuers": []any{first, object{"module": "internal"}}},
		"[acme]":               {"issuers": []any{first}, "get_certificate": []any{}},
	} {
		persist(policy, "dir")
		var modules []any
		for _, v := range listOf(policy["issuers"]) {
			modules = append(modules, v.(object)["module"])
		}
		if fmt.Sprint(modules) != want {
			t.Errorf("%v, not %s", modules, want)
		}
	}
}

func TestEachGatewayAnswersTheStagingChallenge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		ordering := newStorage(r, t.TempDir(), quiet)
		cache, config := newManager(newStorage(r, t.TempDir(), quiet), nil)
		defer cache.Stop()
		asked := certmagic.NewACMEIssuer(config, certmagic.ACMEIssuer{CA: "https://real.test", TestCA: "https://staging.test", Logger: zap.NewNop()})
		config.Issuers = []certmagic.Issuer{asked}
		for i, authority := range []string{"staging.test", "real.test", "staging.test"} { // each crash leaves one behind
			time.Sleep(time.Second)
			challenge := acme.Challenge{Token: fmt.Sprint(i), KeyAuthorization: fmt.Sprint("answer", i), Identifier: acme.Identifier{Value: "example.org"}}
			value, err := json.Marshal(challenge)
			dir := "acme/" + authority + "/challenge_tokens/"
			must(t, err, ordering.Store(ctx, dir+"example.org.json", value), ordering.Store(ctx, dir+"www.example.org.json", []byte("other")))
			answer := httptest.NewRecorder()
			asked.HandleHTTPChallenge(answer, httptest.NewRequest("GET", "http://example.org"+challenge.HTTP01ResourcePath(), nil))
			if got := answer.Body.String(); got != challenge.KeyAuthorization {
				t.Errorf("another gateway answers %s with %q", authority, got)
			}
		}
	})
}
