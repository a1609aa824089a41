package server

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// A closed gate allows no probe, and the daemon must still know which names lead to it.
func TestASiteNamesItsApplicationWithoutAProbe(t *testing.T) {
	dir := t.TempDir()
	m := newMonitor(dir, door.Node{})
	m.contact = newContact(registry.Client{}, filepath.Join(dir, "others"))
	m.show([]target{
		newTarget("shop.test", Addition{Gate: string(spec.GateOf(dir, "shop"))}, nil),
		newTarget("plain.test", Addition{}, nil),
	})
	reports, _, _ := m.look(t.Context(), nil, false)
	if reports[0].Release != (spec.Release{App: "shop"}) || reports[1].Release != (spec.Release{}) {
		t.Errorf("%+v", reports)
	}
}

func TestAFaultOfAReleaseOnTrialIsNoneOfTheCopiesThatServe(t *testing.T) {
	gate := spec.GateOf(t.TempDir(), "shop")
	served, tried := spec.Release{App: "shop", Number: 1, Copies: 2}, spec.Release{App: "shop", Number: 2, Copies: 2}
	if err := errors.Join(gate.Open(served), gate.ForProbes().Open(tried)); err != nil {
		t.Fatal(err)
	}
	site := target{id: "shop", report: spec.SiteReport{Served: true}, add: Addition{Gate: string(gate)}}
	m := &monitor{contact: &contact{}}
	m.contact.latest.Store(&news{at: time.Now()})
	m.targets.Store(&[]target{site})
	view := site.viewGate()
	h := &health{probed: true, done: make(chan finding, 1)}
	h.done <- finding{fault: errNoAnswer, began: view.opening, end: view.opening, beside: view.beside}
	reports, _, _ := m.look(t.Context(), map[string]*health{fmt.Sprint(site.id, true): h}, true)
	if r := reports[0]; !r.Answers() || r.Release != tried || r.ReleaseProblem() == nil {
		t.Errorf("the report is %+v", r)
	}
}
