package sim_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/test/sim"
)

// playedGateways report to their daemons as gateways do.
type playedGateways struct {
	c *sim.Cluster

	mu    sync.Mutex
	sites map[honeyant.NodeID][]spec.SiteReport // a machine without any has no gateway
}

func playGateways(c *sim.Cluster) (g *playedGateways, stop func()) {
	g = &playedGateways{c: c, sites: map[honeyant.NodeID][]spec.SiteReport{}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, h := range c.Hosts() {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Second) {
				g.mu.Lock()
				sites := g.sites[h.ID]
				g.mu.Unlock()
				if n := h.Node(); n != nil && sites != nil {
					_ = n.Command(ctx, "hosting.gateway", spec.GatewayReport{Sites: sites}, nil) // its daemon may be stopping
				}
			}
		})
	}
	return g, func() { cancel(); running.Wait() }
}

func (g *playedGateways) set(sites []spec.SiteReport, on ...honeyant.NodeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, id := range on {
		g.sites[id] = sites
	}
}

func defineInRegistry(c *sim.Cluster, key string, definition any) {
	text, err := json.Marshal(definition)
	mustAll(c, err)
	mustAll(c, c.Leader().Command("registry.put", registry.Change{Key: key, Value: text}, nil))
}

func awaitHeadline(c *sim.Cluster, text string) (s api.Status) {
	c.TB.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(s.Headline, text); sim.Sleep(time.Second) {
		if time.Now().After(end) {
			c.TB.Fatalf("status does not say %q, but: %s %q", text, s.Headline, s.Summary)
		}
		_, s = c.LeaderStatus()
	}
	return s
}

// awaitMessage waits for as long as the manual allows.
func awaitMessage(c *sim.Cluster, box *inbox, message string) {
	c.TB.Helper()
	c.Eventually(message, 2*time.Minute, func() bool { n, _ := box.count(message); return n == 1 })
}

func TestSitesRaiseAlertsInTimeAndNoneAtARestart(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		for _, h := range c.Hosts() {
			mustAll(c, spec.AllowedRoles{Sites: true}.Save(h.Dir()))
			mustAll(c, h.Command("hosting.consent", nil, nil))
		}
		gateways, stop := playGateways(c)
		defer stop()
		client := c.JoinClient()
		waiting := spec.SiteReport{Name: "example.org", Served: true, Probed: true, NeedsCertificate: true}
		good, failing := waiting, waiting
		good.CertificateFrom, good.CertificateUntil = time.Now(), time.Now().AddDate(0, 3, 0)
		failing.Problem = &spec.Problem{Text: "it answers with 502 from private-name"}

		defineInRegistry(c, registry.Sites+"example.org", spec.Site{Name: "example.org", Root: "/"})
		if s := awaitHeadline(c, "not known whether 1 site"); s.Health != "ok" || s.Availability.CanLose != 0 {
			t.Errorf("a site that was just added: %s, %+v", s.Health, s.Availability)
		}
		gateways.set([]spec.SiteReport{waiting}, 1, 2, 3)
		sim.Sleep(40 * time.Second)
		gateways.set([]spec.SiteReport{good}, 1, 2, 3)
		const promise = "Any one machine can fail, and all files are still there. The sites would survive that too."
		awaitHeadline(c, promise)
		for range 2 { // the daemon restarts, so another leads, and its gateway takes longer
			id := c.Leader().ID
			gateways.set(nil, id)
			c.Stop(id)
			c.Start(id)
			sim.Sleep(30 * time.Second)
			gateways.set([]spec.SiteReport{good}, id)
			awaitHeadline(c, promise)
		}
		gateways.set([]spec.SiteReport{failing}, 1, 2, 3) // its database fails over
		sim.Sleep(40 * time.Second)
		gateways.set([]spec.SiteReport{good}, 1, 2, 3)
		sim.Sleep(70 * time.Second)
		if n, all := box.count(""); n > 0 {
			t.Errorf("nothing has lasted, but a person was told: %v", all)
		}

		gateways.set(nil, 1)
		gateways.set([]spec.SiteReport{waiting}, 2)
		gateways.set([]spec.SiteReport{failing}, 3)
		c.Eventually("three alerts", 2*time.Minute, func() bool {
			_, all := box.count("")
			told := strings.Join(all, " ")
			return strings.Contains(told, "gateway/n1") && strings.Contains(told, "certificate/example.org") && strings.Contains(told, "site/example.org")
		})
		s := awaitHeadline(c, "The site example.org is down.")
		if s.Health != "degraded" || !s.Whole() || s.CanLose != 1 || s.Availability.Sites.Down != 1 {
			t.Errorf("%s, %d can fail, %+v", s.Health, s.CanLose, s.Availability)
		}
		for method, answer := range map[string]any{"status": &api.Status{}, "alerts.ls": &alerts.Report{}} {
			for _, h := range []*sim.Host{c.Host(1), client} {
				mustAll(c, h.Command(method, nil, answer))
				if text, _ := json.Marshal(answer); h == client && !strings.Contains(string(text), "example.org is down") {
					t.Errorf("a client gets: %s", text)
				}
				var raw json.RawMessage
				mustAll(c, h.Command(method, nil, &raw))
				if strings.Contains(string(raw), "private-name") != (h != client) {
					t.Errorf("%s on %s: %s", method, h.ID, raw)
				}
			}
		}
		gateways.set([]spec.SiteReport{good}, 1, 2, 3)
		for _, key := range []string{"gateway/n1", "certificate/example.org", "site/example.org"} {
			awaitMessage(c, box, "over "+key)
		}
	})
}

// The dead machine has led, so no leader has heard its gateway.
func TestTheSitesOfADeadMachineAreNamed(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		gateways, stop := playGateways(c)
		defer stop()
		h := c.Leader()
		mustAll(c, os.WriteFile(filepath.Join(h.Dir(), filepath.Base(setup.Sites)), []byte(`[{"site":["own.org"],"root":"/srv"}]`), 0o600))
		gateways.set([]spec.SiteReport{{Name: "own.org", Local: true}}, h.ID)
		keeper := setup.NewStore(setup.Options{Self: h.ID, Places: setup.Dirs{Node: h.Dir(), Gateway: h.Dir(), Units: h.Dir()}, Ask: h.Node().Command})
		mustAll(c, keeper.Save(context.Background()))
		s := awaitHeadline(c, "But 1 site may not.")
		if s.Health != "ok" || s.CanLose != 1 || !strings.Contains(s.Stranded(h.ID.String()), "own.org") {
			t.Errorf("%s, %d can fail, %+v", s.Health, s.CanLose, s.Sites)
		}
		c.PowerOff(h.ID)
		s = awaitHeadline(c, "But 1 site is down.")
		if text := strings.Join(s.Summary, "\n"); !strings.Contains(text, "The site own.org is down.") || !strings.Contains(text, "up --replace") {
			t.Error(text)
		}
	})
}

func TestServicesRaiseAlertsInTimeAndNoneAtAHandOver(t *testing.T) {
	box := newInbox(t)
	withService(t, false, func(s *oneService, first *fakeCommand) {
		c := s.c
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		const promise = "The services would survive that too."
		awaitHeadline(c, "But 1 service may not.") // it has run on no other machine
		sim.Sleep(time.Second)
		mustAll(c, s.handOver(1, ""))
		s.awaitOther(first, 10*time.Second)
		leader := c.Leader().ID
		c.Stop(leader)
		c.Start(leader)
		sim.Sleep(80 * time.Second)
		awaitHeadline(c, promise)
		if n, all := box.count(""); n > 0 {
			t.Errorf("nothing has lasted, but a person was told: %v", all)
		}

		owner := s.now.Load().node
		s.runners[owner%3+1].stop()
		s.runners[(owner+1)%3+1].stop()
		if all := awaitHeadline(c, "But 1 service may not."); all.Health != "ok" || all.CanLose != 1 {
			t.Errorf("%s, %d can fail", all.Health, all.CanLose)
		}
		awaitMessage(c, box, "begins standby//app")

		s.runners[owner].dead.Store(true)
		defineInRegistry(c, registry.Services+"db", spec.Service{Path: "/db", Command: []string{"db", "--password=private"}})
		awaitMessage(c, box, "begins runner//app")
		awaitMessage(c, box, "begins runner//db")
		sim.Sleep(70 * time.Second) // the board has forgotten /app
		all := awaitHeadline(c, "does not run.")
		if text, _ := json.Marshal(all); all.Availability.Services.Down != 2 || len(all.Services) != 2 || !all.Whole() || strings.Contains(string(text), "private") {
			t.Errorf("%s", text)
		}
		s.runners[owner].dead.Store(false)
		s.run(owner%3 + 1)
		awaitMessage(c, box, "over runner//app")
	})
}

func TestAStuckPurgeShowsInStatusAndRaisesAnAlert(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		purge := controller.NewProcedure(spec.RemoveKind, spec.AppDir("shop"), nil)
		purge.Stuck = "the server is down"
		defineInRegistry(c, spec.ProcedureKey(purge.Dir), purge)
		isShown := func() bool {
			_, s := c.LeaderStatus()
			text, _ := json.Marshal(s)
			return strings.Contains(string(text), "the server is down")
		}
		c.Eventually("status names the cause", 10*time.Second, isShown)
		awaitMessage(c, box, "begins change/"+purge.ID)
		purge.Stuck, purge.Ended = "", true
		defineInRegistry(c, spec.ProcedureKey(purge.Dir), purge)
		c.Eventually("status forgets it", 2*time.Minute, func() bool { return !isShown() })
	})
}
