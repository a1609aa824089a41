// This file probes each site, and reports the results to the daemon. No site holds up the report,
// not even one on a mount that hangs.

package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	monitorPace    = 2 * time.Second
	reportPace     = 10 * time.Second // without a change
	reportDeadline = 5 * time.Second

	probePace        = 30 * time.Second
	failingProbePace = 10 * time.Second
	probeDeadline    = 20 * time.Second // above the 15 s that a request waits through a fail-over
	maxProbes        = 16               // at a time, not counting those that are overdue
)

// monitor makes the gateway's report.
type monitor struct {
	nodeDir      string
	daemon       door.Node
	agent        string // by which the access log knows its probes
	certificates certificateErrors
	targets      atomic.Pointer[[]target]
	parts        atomic.Pointer[parts]
	wake         chan struct{}

	contact  *contact
	refuse   func(ports []int)
	diverted atomic.Pointer[diversion]
}

// health is what is known of one target. Only run touches it.
type health struct {
	began  time.Time // of the probe that runs, or zero
	due    time.Time
	probed bool
	fault  error
	since  time.Time // it fails, or works
	ended  time.Time // the last probe
	worked time.Time // the last good one
	done   chan finding

	opening  opening   // of an application's gate, during the last probe
	closed   time.Time // since when that is closed, or zero
	trying   bool      // only probes pass it
	admitted time.Time // when that has ended
	changing bool      // it is about to close, closed, trying or fresh

	triesBeside bool  // see gateView
	beside      bool  // the last probe did so
	trialFault  error // its result

	refusesFront bool // see spec.SiteReport
	selfHeld     bool // see finding
}

// finding is the end of a probe.
type finding struct {
	fault      error
	began, end opening
	beside     bool

	refusesFront bool
	selfHeld     bool // the page may have failed because the gate has held its own request
}

func newMonitor(nodeDir string, daemon door.Node) *monitor {
	m := &monitor{nodeDir: nodeDir, daemon: daemon, agent: "honeyant-probe/" + rand.Text(), wake: make(chan struct{}, 1)}
	m.certificates.changed = m.wake
	m.targets.Store(new([]target))
	return m
}

func (m *monitor) sent(r *http.Request) bool { return r.UserAgent() == m.agent }

func (m *monitor) show(targets []target) {
	m.targets.Store(&targets)
	wait.Wake(m.wake)
}

func (m *monitor) run(ctx context.Context) {
	var last spec.GatewayReport
	var sent time.Time
	known := map[string]*health{}
	var addresses []string
	for ctx.Err() == nil {
		due := time.Since(sent) >= reportPace-monitorPace
		if due {
			addresses = publicAddresses(m.nodeDir)
		}
		report := spec.GatewayReport{Addresses: addresses}
		var seen []observed
		report.Sites, seen, known = m.look(ctx, known, !sent.IsZero())
		if p := m.parts.Load(); p != nil {
			p.report(&report)
		}
		m.steer(report, seen)
		if due || !reflect.DeepEqual(report, last) {
			limited, cancel := context.WithTimeout(ctx, reportDeadline)
			if spec.HostingGatewayMethod.Call(limited, m.daemon.Call, report, nil) == nil { // else at the next look
				last, sent = report, time.Now()
			}
			cancel()
		}
		m.rest(ctx, seen)
	}
}

// steer sends away the visitors whom the gateway cannot serve.
func (m *monitor) steer(report spec.GatewayReport, seen []observed) {
	foreign := func(address string) bool { return !slices.Contains(report.Addresses, address) }
	var hasSites, failing bool
	p := m.parts.Load()
	steered := p != nil && p.dns.Steers()
	for i, r := range report.Sites {
		seen[i].steered = steered
		seen[i].onlyHere = len(r.PointsTo) > 0 && !slices.ContainsFunc(r.PointsTo, foreign)
		hasSites = hasSites || !r.Local
		failing = failing || !r.Local && seen[i].fault != nil
	}
	m.contact.hasSites.Store(hasSites)
	m.contact.failing.Store(failing)
	d := divert(seen, m.contact.latest.Load())
	m.diverted.Store(d)
	m.refuse(d.ports)
}

// look collects the probes that have ended, and starts those that are due. It starts none until a
// daemon has heard it: many gateways have no daemon.
func (m *monitor) look(ctx context.Context, before map[string]*health, heard bool) (reports []spec.SiteReport, seen []observed, known map[string]*health) {
	doubt := time.Since(m.contact.latest.Load().at) >= doubtAfter
	running := 0
	for _, h := range before {
		h.collect()
		if !h.began.IsZero() && time.Since(h.began) < probeDeadline {
			running++
		}
	}
	known = map[string]*health{}
	for _, t := range *m.targets.Load() {
		r := t.report
		if r.NeedsCertificate {
			m.certificates.fill(&r, t.host)
		}
		ready := !r.NeedsCertificate || !r.CertificateUntil.IsZero() // for a request
		id := fmt.Sprint(t.id, ready)
		h := before[id]
		if h == nil {
			h = &health{since: time.Now().UTC(), done: make(chan finding, 1)}
		}
		known[id] = h
		seen = append(seen, observed{target: t, health: h})
		open := h.checkGate(t)
		due := heard && time.Now().After(h.due) || doubt && !r.Local && t.needsColony() && time.Since(h.ended) >= monitorPace
		if due && open && t.probed && h.began.IsZero() && running < maxProbes {
			h.began = time.Now()
			running++
			go m.probe(ctx, t, ready, h.done)
		}
		r.Probed, r.Release = h.probed, h.opening.release
		if t.add.Gate != "" { // the daemon keeps that gate closed while a dropped name leads to it
			r.Release.App = filepath.Base(t.add.Gate)
			r.RefusesFront, r.Unanswered = h.refusesFront, h.trying && (h.fault == errNoAnswer || h.selfHeld)
			r.Beside, r.TrialProblem = h.beside, problemOf(h.trialFault)
		}
		if !r.Refused {
			r.Problem, r.Since = problemOf(h.fault), h.since
		}
		reports = append(reports, r)
	}
	return reports, seen, known
}

func (m *monitor) probe(ctx context.Context, t target, ready bool, done chan<- finding) {
	gate := t.viewGate()
	t.note = gate.note
	found := finding{began: gate.opening, beside: gate.beside}
	asked := time.Now()
	found.refusesFront, found.fault = t.probe(ctx, m.agent, ready)
	if gate.trying && !gate.beside && found.fault != nil {
		found.selfHeld = t.wasSelfHeld(ctx, asked)
	}
	found.end = t.viewGate().opening
	done <- found
	wait.Wake(m.wake)
}

func (h *health) collect() {
	select {
	case found := <-h.done:
		h.began = time.Time{}
		if found.began != found.end {
			return
		}
		h.beside, h.trialFault = found.beside, nil
		if found.beside { // a bad release must not take the site out of DNS
			h.trialFault = found.fault
		} else {
			h.note(found.fault)
		}
		h.due, h.opening = time.Now().Add(probePace), found.began
		h.ended, h.refusesFront = time.Now(), found.refusesFront
		h.selfHeld = found.selfHeld
		if found.fault != nil {
			h.due = time.Now().Add(failingProbePace)
		} else {
			h.worked = h.ended
		}
	default:
		if !h.began.IsZero() && time.Since(h.began) >= probeDeadline && h.closed.IsZero() && !h.triesBeside {
			h.note(errNoAnswer)
		}
	}
}

func (h *health) note(err error) {
	if (err == nil) != (h.fault == nil) {
		h.since = time.Now().UTC()
	}
	h.probed, h.fault = true, err
}

// fault is an error with a next step.
type fault struct{ text, do string }

func (f *fault) Error() string { return f.text }

func problemOf(err error) *spec.Problem {
	if err == nil {
		return nil
	}
	if f, ok := errors.AsType[*fault](err); ok {
		return &spec.Problem{Text: f.text, Do: f.do}
	}
	text := err.Error()
	for _, head := range []string{"loading new config: ", "http app module: start: ", "loading http app module: "} {
		text = strings.TrimPrefix(text, head) // Caddy's chain of causes
	}
	for _, mark := range []string{". Run: ", "; run there: ", "; see: "} { // other packages' errors end so
		if what, command, ok := strings.Cut(text, mark); ok {
			return &spec.Problem{Text: what, Do: "Run there: " + command}
		}
	}
	return &spec.Problem{Text: text}
}
