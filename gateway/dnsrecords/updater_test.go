package dnsrecords

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libdns/libdns"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/flakytest"
)

const site = "www.example.test"

// fault is the state of a simulated gateway.
type fault string

const (
	well       fault = ""
	off        fault = "without power"
	killed     fault = "killed" // its daemon repeats its last report for 35 s
	firewalled fault = "behind a firewall"
	erring     fault = "answering with errors"
	cutOff     fault = "cut off from the provider"
	blind      fault = "reaching no other gateway"
	unheard    fault = "with a closed port of the daemon"
)

type gateway struct {
	fault  fault
	since  time.Time
	keeper *Updater
	stop   func()
	last   spec.GatewayReport
}

// world is a colony of gateways at 192.0.2.1 and up, with one site and a provider in memory.
type world struct {
	*testing.T
	store registry.Client
	runs  sync.WaitGroup

	mu       sync.Mutex
	gateways []*gateway
	zone     []netip.Addr
	refuses  bool // changes
	noColony bool
	noSite   bool
	noZone   bool
	calls    int
	link     *flakytest.Link // to the colony and to the provider
	onChange func()          // runs after a change of the zone, with mu held
}

func address(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}) }

func withWorld(t *testing.T, name string, test func(*world)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := &world{T: t, store: registrytest.New()}
			if err := w.store.Put(t.Context(), spec.DNSProviderKey, []byte(`{"kind":"test","secret":"made-up"}`)); err != nil {
				t.Fatal(err)
			}
			for i := range 3 {
				w.set(i, well)
			}
			test(w)
			for i := range w.gateways {
				w.set(i, off)
			}
			w.runs.Wait()
		})
	})
}

func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) set(i int, f fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i == len(w.gateways) {
		w.gateways = append(w.gateways, &gateway{})
	}
	g := w.gateways[i]
	g.fault, g.since = f, time.Now()
	switch gone := f == off || f == killed; {
	case gone && g.keeper != nil:
		g.stop()
		g.keeper = nil
	case !gone && g.keeper == nil:
		ctx, stop := context.WithCancel(context.Background())
		k := newUpdater(registry.Client{Call: func(limited context.Context, method string, params, result any) error {
			return w.call(ctx, limited, method, params, result)
		}}, slog.New(slog.DiscardHandler))
		k.open = func(spec.DNSProvider) (provider, error) { return &memoryZone{w, g}, nil }
		k.probe = func(_ context.Context, at netip.AddrPort, _ spec.Site) (answers bool) {
			w.with(func() {
				answers = g.fault != blind && !slices.Contains([]fault{off, killed, firewalled}, w.gateways[at.Addr().As4()[3]-1].fault)
			})
			if !answers {
				time.Sleep(probeDeadline)
			}
			return answers
		}
		g.keeper, g.stop = k, stop
		w.runs.Go(func() { k.run(ctx) })
	}
}

// call lets a gateway that is gone say nothing more, not even that it gives up its lock.
func (w *world) call(life, ctx context.Context, method string, params, result any) (err error) {
	var machines []spec.Machine
	var link *flakytest.Link
	w.with(func() {
		link = w.link
		if w.noColony || life.Err() != nil {
			err = errors.New("no answer")
		}
		for i := range w.gateways {
			machines = append(machines, w.machine(i))
		}
	})
	if err != nil {
		return err
	}
	return link.Send(method, func() error {
		if method != "hosting.machines" {
			return w.store.Call(ctx, method, params, result)
		}
		text, _ := json.Marshal(machines)
		return json.Unmarshal(text, result)
	})
}

func (w *world) machine(i int) spec.Machine {
	g := w.gateways[i]
	m := spec.Machine{ID: fmt.Sprint(i), Up: g.fault != off || time.Since(g.since) < 10*time.Second, Heard: g.fault != off}
	m.Report.Allowed.Sites = true
	r := spec.GatewayReport{Addresses: []string{address(i).String()}}
	switch {
	case g.keeper != nil:
		if !w.noSite {
			r.Sites = []spec.SiteReport{{Name: site, Served: true, Probed: true}, {Name: "own.example.test", Local: true}}
		}
		if g.fault == erring {
			r.Sites[0].Problem = &spec.Problem{}
		}
		g.keeper.Report(&r)
		g.last = r
	case g.fault == killed && time.Since(g.since) < 35*time.Second:
		r = g.last
	case g.fault == killed:
		return m
	}
	if g.fault == unheard {
		m.Up, m.Heard = false, false
		r = spec.GatewayReport{Addresses: r.Addresses}
	}
	m.Report.Gateway = &r
	return m
}

// shows returns the last bytes of the site's addresses.
func (w *world) shows() (text string) {
	w.with(func() { text = strings.ReplaceAll(strings.Join(texts(w.zone), " "), "192.0.2.", "") })
	return text
}

func (w *world) within(limit time.Duration, want string) {
	w.Helper()
	for began := time.Now(); w.shows() != want; time.Sleep(time.Second) {
		if time.Since(began) >= limit {
			w.Fatalf("after %v the name has %q, want %q", limit, w.shows(), want)
		}
	}
}

func (w *world) stays(want string) {
	w.Helper()
	for range 400 {
		if got := w.shows(); got != want {
			w.Fatalf("the name has %q, want %q", got, want)
		}
		time.Sleep(time.Second)
	}
}

func (w *world) reported(i int) (text string) {
	w.with(func() {
		raw, _ := json.Marshal(w.machine(i).Report.Gateway.DNS)
		text = string(raw)
	})
	return text
}

// memoryZone is the provider as one gateway reaches it.
type memoryZone struct {
	w *world
	g *gateway
}

func (z *memoryZone) do(ctx context.Context, f func() error) (err error) {
	time.Sleep(300 * time.Millisecond)
	z.w.with(func() {
		z.w.calls++
		switch {
		case z.g.fault == cutOff:
			err = errors.New("no route for made-up")
		case ctx.Err() != nil:
			err = ctx.Err()
		default:
			err = z.w.link.Send("provider", f)
		}
	})
	return err
}

func (z *memoryZone) ttl() time.Duration { return time.Minute }

func (z *memoryZone) check(ctx context.Context, _ ...string) error {
	return z.do(ctx, func() error { return nil })
}

func (z *memoryZone) lookup(ctx context.Context, name string) (l listing, err error) {
	err = z.do(ctx, func() error {
		if name != site {
			z.w.Errorf("it asks for %s", name)
		}
		if !z.w.noZone {
			l = listing{zone: "example.test", addresses: slices.Clone(z.w.zone)}
		}
		return nil
	})
	return l, err
}

func (z *memoryZone) change(ctx context.Context, records []libdns.Record, edit func(netip.Addr)) ([]libdns.Record, error) {
	return records, z.do(ctx, func() error {
		if z.w.refuses {
			return errors.New("refused")
		}
		for _, r := range records {
			edit(r.(libdns.Address).IP)
		}
		if len(z.w.zone) == 0 {
			z.w.Error("the last address is gone")
		}
		if z.w.onChange != nil {
			z.w.onChange()
		}
		return nil
	})
}

func (z *memoryZone) AppendRecords(ctx context.Context, _ string, records []libdns.Record) ([]libdns.Record, error) {
	return z.change(ctx, records, func(ip netip.Addr) { z.w.zone = append(z.w.zone, ip) })
}

func (z *memoryZone) DeleteRecords(ctx context.Context, _ string, records []libdns.Record) ([]libdns.Record, error) {
	return z.change(ctx, records, func(ip netip.Addr) { z.w.zone = except(z.w.zone, []netip.Addr{ip}) })
}

func TestAFailedGatewayLeavesDNSWithinAMinute(t *testing.T) {
	for _, f := range []fault{off, killed, firewalled, erring} {
		withWorld(t, string(f), func(w *world) {
			w.within(20*time.Second, "1 2 3")
			for i, rest := range []string{"2 3", "1 3", "1 2"} { // the first is the one that acts
				w.set(i, f)
				w.within(45*time.Second, rest)
				w.stays(rest)
				w.set(i, well)
				w.within(30*time.Second, "1 2 3")
			}
			w.set(3, well)
			w.within(30*time.Second, "1 2 3 4")
		})
	}
}

func TestRecordsStayWhenAChangeWouldNotHelp(t *testing.T) {
	all := func(w *world, f fault) {
		for i := range 3 {
			w.set(i, f)
		}
	}
	for name, happen := range map[string]func(*world){
		"all fail alike":            func(w *world) { all(w, erring) },
		"none is reached":           func(w *world) { all(w, firewalled) },
		"one witness is blind":      func(w *world) { w.set(0, blind) },
		"the colony calls one down": func(w *world) { w.set(0, unheard) },
		"no other works":            func(w *world) { all(w, erring); w.set(2, off) },
		"no colony":                 func(w *world) { w.with(func() { w.noColony = true }); w.set(1, off) },
		"no site":                   func(w *world) { w.with(func() { w.noSite = true }) },
		"no provider":               func(w *world) { w.store.Put(w.Context(), spec.DNSProviderKey, nil); w.set(1, off) },
		"a restart":                 func(w *world) { w.set(0, killed); time.Sleep(5 * time.Second); w.set(0, well) },
	} {
		withWorld(t, name, func(w *world) {
			w.within(20*time.Second, "1 2 3")
			w.with(func() { w.calls = 0 })
			happen(w)
			w.stays("1 2 3")
			w.with(func() {
				if w.calls > 20 {
					w.Errorf("%d calls of the provider", w.calls)
				}
			})
		})
	}
}

func TestRecordsOfOthersAreNeverRemoved(t *testing.T) {
	withWorld(t, "beside ours", func(w *world) {
		w.with(func() { w.zone = []netip.Addr{address(1), address(98)} })
		w.within(20*time.Second, "1 2 3 99")
		w.set(1, off)
		w.set(2, off)
		w.within(time.Minute, "1 2 99")
		w.stays("1 2 99")
		if got := w.reported(0); !strings.Contains(got, "for 192.0.2.2, 192.0.2.99, so they stay") {
			w.Error(got)
		}
	})
	withWorld(t, "a site that has yet to move", func(w *world) {
		w.with(func() { w.zone = []netip.Addr{address(98)} })
		w.stays("99")
		w.with(func() { w.zone = nil })
		w.within(40*time.Second, "1 2 3")
	})
	withWorld(t, "made by hand after a refusal", func(w *world) {
		w.with(func() { w.refuses = true })
		w.stays("")
		if got := w.reported(0); !strings.Contains(got, site+": refused") {
			w.Error(got)
		}
		for pending := true; pending; time.Sleep(100 * time.Millisecond) {
			lock, _ := w.store.Get(w.Context(), lockKey)
			pending = lock.Version != 0
		}
		w.with(func() { w.zone, w.refuses = []netip.Addr{address(0), address(1), address(2)}, false })
		w.set(2, off)
		w.stays("1 2 3")
	})
}

func TestRecordsStayOursWhileTheirZoneIsAway(t *testing.T) {
	withWorld(t, "for an audit", func(w *world) {
		w.within(20*time.Second, "1 2 3")
		w.with(func() { w.noZone = true })
		w.stays("1 2 3")
		if got := w.reported(0); !strings.Contains(got, "none of the provider's zones") {
			w.Error(got)
		}
		w.with(func() { w.noZone = false })
		w.set(1, off)
		w.within(time.Minute, "1 3")
	})
}

func TestIPv6ReplacesNoRecordOfIPv4(t *testing.T) {
	one, two, gone := address(0), address(1), address(2)
	six, deadSix := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8::2")
	all := []netip.Addr{one, two, gone, six, deadSix}
	for want, best := range map[string][]netip.Addr{
		"[192.0.2.3 2001:db8::2]":           {six},
		"[192.0.2.2 192.0.2.3 2001:db8::2]": {one, six},
	} {
		v := recordPlan{best: best, add: best, keep: best, gateways: []netip.Addr{one, two, six, deadSix}}
		if _, remove := plan(v, listing{zone: "example.test", addresses: all}, all); fmt.Sprint(remove) != want {
			t.Errorf("with %v it removes %v, want %s", best, remove, want)
		}
	}
}

func TestAnotherGatewayTakesOverTheRecords(t *testing.T) {
	withWorld(t, "from one that cannot reach the provider", func(w *world) {
		w.set(0, cutOff)
		w.within(30*time.Second, "1 2 3")
		if got := w.reported(0); !strings.Contains(got, "no route for (the key)") {
			w.Error(got)
		}
	})
	withWorld(t, "from one that dies with the lock, as it makes them", func(w *world) {
		w.with(func() {
			w.onChange = func() {
				if len(w.zone) < 3 { // the probes of the last address may come a survey later
					return
				}
				g := w.gateways[0]
				g.stop()
				g.keeper, g.fault, g.since, w.onChange = nil, off, time.Now(), nil
			}
		})
		w.within(20*time.Second, "1 2 3")
		w.within(time.Minute, "2 3")
	})
}

// memoryZone.change checks throughout that the name keeps an address.
func TestRecordsSettleAfterRandomFaults(t *testing.T) {
	for seed := range uint64(8) {
		withWorld(t, fmt.Sprint(seed), func(w *world) {
			chance, faults := rand.New(rand.NewPCG(seed, 1)), []fault{well, well, off, killed, firewalled, erring, cutOff, blind}
			for range 40 {
				w.set(chance.IntN(3), faults[chance.IntN(len(faults))])
				time.Sleep(time.Duration(chance.IntN(40_000)) * time.Millisecond)
			}
			w.set(0, off)
			w.set(1, well)
			w.set(2, well)
			time.Sleep(100 * time.Second)
			w.stays("2 3")
		})
	}
}

func TestAddressesOfSeveralKinds(t *testing.T) {
	machine := func(id string, certified bool, addresses ...string) spec.Machine {
		r := spec.SiteReport{Name: "bücher.test", Served: true, Probed: true, NeedsCertificate: true}
		if certified {
			r.CertificateUntil = time.Now().Add(time.Hour)
		}
		reaches := map[string]bool{"192.0.2.1:443": true, "192.0.2.2:443": true, "10.0.0.3:443": true}
		g := &spec.GatewayReport{Addresses: addresses, Sites: []spec.SiteReport{r}, DNS: &spec.DNSReport{Reaches: reaches}}
		return spec.Machine{ID: id, Up: true, Heard: true, Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true}, Gateway: g}}
	}
	for want, machines := range map[string][]spec.Machine{
		"[192.0.2.1 2001:db8::1]": {machine("a", true, "192.0.2.1", "2001:db8::1"), machine("c", true, "10.0.0.3")},
		"[10.0.0.3 2001:db8::1]":  {machine("a", true, "2001:db8::1"), machine("c", true, "10.0.0.3")},
		"[10.0.0.3]":              {machine("c", true, "10.0.0.3")},
		"[192.0.2.1 192.0.2.2]":   {machine("a", false, "192.0.2.1"), machine("b", false, "192.0.2.2")}, // or no authority could come
		"[192.0.2.2]":             {machine("a", false, "192.0.2.1"), machine("b", true, "192.0.2.2")},
	} {
		verdicts, _ := newGatewayScan(machines).judge(nil, time.Now())
		if got := fmt.Sprint(verdicts["xn--bcher-kva.test"].best); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestTheOnlyGatewayThatWorksStaysAlthoughItIsCalledDown(t *testing.T) {
	withWorld(t, "with the database", func(w *world) {
		w.within(20*time.Second, "1 2 3")
		for i, f := range []fault{unheard, erring, erring} {
			w.set(i, f)
		}
		w.within(time.Minute, "1")
		w.stays("1")
		for i, f := range []fault{off, well, well} {
			w.set(i, f)
		}
		w.within(time.Minute, "2 3")
	})
}

func TestIPv4ReplacesNoRecordOfIPv6(t *testing.T) {
	all := []netip.Addr{address(0), netip.MustParseAddr("2001:db8::1")}
	if _, remove := plan(recordPlan{best: all[:1], keep: all[:1], gateways: all}, listing{addresses: all}, all); remove != nil {
		t.Error(remove)
	}
}

func TestNoResolverIsAskedBeforeTheRecordsExist(t *testing.T) {
	withWorld(t, "of a new site", func(w *world) {
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			names, _ := w.gateways[1].keeper.names.due()
			if !slices.Contains(names, site) {
				continue
			}
			if w.shows() == "" {
				w.Error("it would remember that the name is missing")
			}
			return
		}
		w.Error("it is not asked afterwards either")
	})
}

func TestASiteOnIPv6GetsNoFirstPrivateRecord(t *testing.T) {
	one, two := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	six := netip.MustParseAddr("2001:db8::1")
	all := []netip.Addr{one, two, six}
	v := recordPlan{best: all, add: all, keep: all, gateways: all}
	for want, listed := range map[string][]netip.Addr{"[2001:db8::1]": nil, "[]": {six}, "[10.0.0.2]": {one, six}} {
		add, _ := plan(v, listing{addresses: listed}, listed)
		if fmt.Sprint(add) != want {
			t.Errorf("beside %v it adds %v, want %s", listed, add, want)
		}
	}
}
