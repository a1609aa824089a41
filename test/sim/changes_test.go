package sim_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/test/sim"
)

func TestTheNextLeaderTakesAChangeBack(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		ctx, leader, client := context.Background(), c.Leader(), c.JoinClient()
		h := c.Host(leader.ID%3 + 1)
		mustAll(c, spec.AllowedRoles{Sites: true}.Save(h.Dir()))
		mustAll(c, h.Command("hosting.consent", nil, nil))
		site := spec.Site{Name: ":8080", To: []string{"http://old"}}
		defineInRegistry(c, site.Key(), site)
		var dead, changed bool
		report := func() error { // as its gateway
			e, err := registry.Client{Call: h.Node().Command}.Get(ctx, site.Key())
			if err != nil {
				return err
			}
			r := spec.SiteReport{Name: site.Name, Version: e.Version, Served: true, Probed: true}
			changed = !strings.Contains(string(e.Value), "http://old")
			if dead && changed {
				r.Problem = &spec.Problem{Text: "it answers 502 from private-name"}
			}
			return h.Command("hosting.gateway", spec.GatewayReport{Sites: []spec.SiteReport{r}}, nil)
		}
		mustAll(c, report())
		site.To = []string{"http://new"}
		r := controller.Request{ID: "any", Sites: []spec.Site{site}, Replace: true}
		if client.Command("change.propose", r, nil) == nil {
			t.Error("a client has changed a site")
		}
		r.ID = "" // a proposal with the same ID is the same change
		colony := controller.Client{Call: h.Node().Command, Waiting: report}
		made, err := colony.Try(ctx, r)
		if err != nil || made.State != spec.Working {
			t.Fatalf("%+v, %v", made, err)
		}
		dead = true
		c.Kill(leader.ID)
		c.Eventually("the old definition", 2*time.Minute, func() bool {
			sim.Sleep(time.Second)
			return report() == nil && !changed
		})
		const title = "A change of :8080 was taken back."
		tells := func(ask *sim.Host, cause string) bool {
			var s api.Status
			mustAll(c, ask.Command("status", nil, &s))
			return slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Title == title && strings.Contains(f.Cause, cause) })
		}
		awaitMessage(c, box, "begins change/")
		if !tells(h, "private-name") || tells(client, "private-name") {
			t.Error("status must tell the cause, but not to a client")
		}
		dead = false
		_, err = colony.Try(ctx, r)
		mustAll(c, err)
		c.Eventually("the end of that finding", time.Minute, func() bool { return !tells(h, "") })
	})
}
