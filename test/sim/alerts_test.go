package sim_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/test/sim"
)

// inbox is a webhook outside the bubble: a real server, so that fake time stands still while it
// answers.
type inbox struct {
	*httptest.Server

	mu     sync.Mutex // guards all below
	told   []string   // event and key
	text   string     // of all messages
	pings  int
	refuse bool
}

func newInbox(t *testing.T) *inbox {
	b := &inbox{}
	b.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ping" {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.pings++
			return
		}
		var got alerts.Body
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.refuse || r.URL.Path == "/refuse" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		b.text += got.Text + "\n"
		for _, m := range got.Alerts {
			b.told = append(b.told, string(m.Event)+" "+m.Key)
		}
	}))
	t.Cleanup(b.Close)
	return b
}

func (b *inbox) refuses(yes bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = yes
}

// count tells how many messages of a kind came, and all that did.
func (b *inbox) count(prefix string) (int, []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for _, one := range b.told {
		if strings.HasPrefix(one, prefix) {
			n++
		}
	}
	return n, slices.Clone(b.told)
}

func change(t *testing.T, c *sim.Cluster, what alerts.SetRequest) {
	t.Helper()
	var r alerts.Report
	if err := c.Leader().Command("alerts.set", what, &r); err != nil {
		t.Fatal(err)
	}
}

// More money than the budget is told within a minute, by one machine, once: also when another one
// leads after that. What could not be delivered by the old leader, the new one delivers.
func TestOverspendIsToldOnce(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL, "budget=1000JPY"}})
		sim.Sleep(2 * time.Minute)
		if n, all := box.count(""); n != 0 {
			t.Errorf("told of a colony that is well: %v", all)
		}
		box.refuses(true)
		change(t, c, alerts.SetRequest{Plans: map[string]alerts.Plan{alerts.AllNodes: {Monthly: advice.Money{Amount: 500, Currency: "JPY"}}}})
		sim.Sleep(30 * time.Second)
		var r alerts.Report
		if err := c.Leader().Command("alerts.ls", nil, &r); err != nil || len(r.Alerts) != 1 || len(r.Ways) != 1 || r.Ways[0].Waiting != 1 || !strings.Contains(r.Ways[0].Fault, "503") {
			t.Errorf("%+v, %v", r, err)
		}

		old := c.Leader().ID
		c.Stop(old) // hands over
		box.refuses(false)
		c.Eventually("the message", time.Minute, func() bool { n, _ := box.count("begins budget/"); return n == 1 })
		c.Start(old)
		c.Settle()
		at := c.Leader().ID
		c.Kill(at)
		c.Eventually("news of the death", time.Minute, func() bool { n, _ := box.count("begins node/" + at.String()); return n == 1 })
		c.Start(at)
		c.Settle()
		c.Eventually("news of its return", 5*time.Minute, func() bool { n, _ := box.count("over node/" + at.String()); return n == 1 })
		if n, all := box.count("begins budget/"); n != 1 {
			t.Errorf("the budget was told of %d times: %v", n, all)
		}

		// A new address gets what the old one would not take, without waiting for the next attempt
		// at that.
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL + "/refuse"}})
		sim.Sleep(10 * time.Second)
		change(t, c, alerts.SetRequest{Set: []string{"budget=2000JPY"}})
		sim.Sleep(10 * time.Minute)
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		c.Eventually("the end of it", 15*time.Second, func() bool { n, _ := box.count("over budget/"); return n == 1 })
	})
}

// What machines tell of themselves reaches the leader: a disk that other programs fill, a processor
// whose credits are spent.
func TestMachinesTellHowTheyAre(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		lead := c.Leader().ID
		other := c.Host(honeyant.NodeID(1 + int(lead)%3))
		began := time.Now()
		throttled := func() {
			up := time.Since(began)
			other.Machine.Store(&alerts.Facts{Booted: began, Busy: up / 20, Stolen: up / 2, DiskAll: 100e9, DiskLow: 4e9})
		}
		throttled()
		c.Eventually("a full disk", time.Minute, func() bool { n, _ := box.count("begins disk/" + other.ID.String()); return n == 1 })
		c.Eventually("spent credits", time.Minute-time.Since(began), func() bool {
			throttled()
			n, _ := box.count("begins steal/" + other.ID.String())
			return n == 1
		})
		if n, all := box.count(""); n != 2 {
			t.Errorf("%v", all)
		}
	})
}

// Somebody outside hears from the colony each minute as long as it has a leader, and no longer.
func TestPingsEndWithTheLeader(t *testing.T) {
	box := newInbox(t)
	pings := func() int {
		box.mu.Lock()
		defer box.mu.Unlock()
		return box.pings
	}
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"ping=" + box.URL + "/ping"}})
		sim.Sleep(10*time.Minute + 30*time.Second)
		if n := pings(); n < 10 || n > 12 {
			t.Errorf("%d pings in 10 minutes", n)
		}
		c.Kill(1, 2)
		sim.Sleep(time.Minute)
		n := pings()
		sim.Sleep(5 * time.Minute)
		if more := pings() - n; more != 0 {
			t.Errorf("%d pings without a quorum", more)
		}
	})
}

// Without a quorum one survivor sends the alert, once: also after failed deliveries and a restart.
func TestASurvivorReportsTheOutage(t *testing.T) {
	for _, nodes := range []int{2, 3, 4} {
		box := newInbox(t)
		told := func(when string, begins, over int) {
			t.Helper()
			b, _ := box.count("begins outage")
			if o, all := box.count("over outage"); b != begins || o != over {
				t.Errorf("%d machines, %s: %q", nodes, when, all)
			}
		}
		sim.Run(t, sim.Options{Nodes: nodes}, func(c *sim.Cluster) {
			change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
			sim.Sleep(2 * time.Minute)
			told("while all are up", 0, 0)
			dead := []honeyant.NodeID{1, 2}[:min(nodes-1, 2)]
			box.refuses(true)
			c.Kill(dead...)
			sim.Sleep(50 * time.Second)
			box.refuses(false)
			sim.Sleep(30 * time.Second)
			told("during the outage", 1, 0)
			survivor := honeyant.NodeID(len(dead) + 1)
			c.Kill(survivor)
			c.Start(survivor)
			sim.Sleep(2 * time.Minute)
			told("after a restart", 1, 0)
			for _, id := range dead {
				c.Start(id)
			}
			sim.Sleep(2 * time.Minute)
			told("after the outage", 1, 1)
		})
	}
}

func TestTheTestMessageSuggestsAMonitor(t *testing.T) {
	bodies := make(chan alerts.Body, 2)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var got alerts.Body
		if json.NewDecoder(r.Body).Decode(&got) == nil && len(got.Alerts) > 0 && got.Alerts[0].Key == "test" {
			bodies <- got
		}
	}))
	defer hook.Close()
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		for _, way := range []string{"webhook", "ping"} {
			change(t, c, alerts.SetRequest{Set: []string{way + "=" + hook.URL}})
			succeed(c, c.Leader().Command("alerts.test", nil, nil))
		}
	})
	if len(bodies) != 2 || !strings.Contains((<-bodies).Alerts[0].Do, "ping=URL") || strings.Contains((<-bodies).Alerts[0].Do, "ping=URL") {
		t.Error("only the first of two messages should suggest it")
	}
}
