package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

func TestARefusalFailsOnlyAPageThatMustWork(t *testing.T) {
	worked := spec.GateNote{Fronts: []string{"shop.test"}}
	named := spec.GateNote{Checks: []string{"/a%20b?c=d"}}
	for _, c := range []struct {
		note         spec.GateNote
		front, other int
		refuses      bool
		fault        string
	}{
		{spec.GateNote{}, 404, 500, true, ""},
		{spec.GateNote{Fronts: []string{"other.test"}}, 400, 0, true, ""},
		{worked, 200, 0, false, ""},
		{worked, 400, 0, false, "it answers 400 Bad Request, where the release before gave a page"},
		{worked, 404, 0, false, "it answers 404"},
		{worked, 401, 0, false, ""},
		{worked, 429, 0, true, ""},
		{named, 404, 200, true, ""},
		{named, 200, 404, false, "its page /a%20b?c=d answers 404"},
		{named, 200, 500, false, "its page /a%20b?c=d answers 500"},
		{spec.GateNote{Checks: []string{"/"}}, 403, 0, false, "it answers 403"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(map[string]int{"/": c.front, "/a%20b?c=d": c.other}[r.RequestURI])
		}))
		site := target{host: "shop.test", address: server.Listener.Addr().String(), note: c.note}
		site.report.Name = "shop.test"
		refuses, err := site.probe(t.Context(), "", true)
		server.Close()
		if refuses != c.refuses || (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault) {
			t.Errorf("%+v: %v, %v", c, refuses, err)
		}
	}
}

func TestAPageThatGivesUpOnItsOwnSiteCountsAsUnanswered(t *testing.T) {
	for _, c := range []struct {
		name    string
		arrival time.Duration // of a request that gives up, from that of the probe
		want    bool
	}{
		{"its own request", 0, true},
		{"an earlier visitor", -time.Minute, false},
	} {
		gate := spec.GateOf(t.TempDir(), "shop")
		if err := gate.ForProbes().Open(spec.GateNote{}); err != nil {
			t.Fatal(err)
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			arrived := time.Now().Add(c.arrival)
			time.Sleep(shortestPatience)
			access.NoteAbandoned(string(gate), arrived)
			w.WriteHeader(http.StatusInternalServerError)
		}))
		m := newMonitor(t.TempDir(), door.Node{})
		m.contact = &contact{}
		m.contact.latest.Store(&news{at: time.Now()})
		m.show([]target{{host: "shop.test", address: server.Listener.Addr().String(), probed: true, add: Addition{Gate: string(gate)}}})
		<-m.wake
		_, _, known := m.look(t.Context(), nil, true)
		<-m.wake
		reports, _, _ := m.look(t.Context(), known, false)
		server.Close()
		if r := reports[0]; r.Problem == nil || r.Unanswered != c.want {
			t.Errorf("%s: %+v", c.name, r)
		}
	}
}
