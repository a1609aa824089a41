package digitalocean_test

import (
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/provision/cloud"
	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
	"github.com/honeyant/honeyant/provision/cloud/digitalocean"
)

func open(t *testing.T, s *cloudtest.Server, token string) *digitalocean.Provider {
	t.Helper()
	p, err := digitalocean.Open(token, s.URL+"/")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestListHasAllPagesAndIsPatient(t *testing.T) {
	s := cloudtest.DigitalOcean(t)
	made := time.Now().Add(-41 * 24 * time.Hour).Truncate(time.Second)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		s.Add(cloudtest.Instance{Name: name, Region: "fra1", Plan: "s-1vcpu-512mb-10gb", State: "running", Created: made, Address: "203.0.113.9"})
	}
	s.Add(cloudtest.Instance{Name: "forgotten", Region: "tor1", Plan: "gpu-h100x1-80gb", State: "running", Created: made, Address: "203.0.113.9"})
	hurry := 2
	s.Refuse = func(string, string) (int, string, string) {
		if hurry--; hurry >= 0 {
			return http.StatusTooManyRequests, "too_many_requests", "API Rate limit exceeded."
		}
		return 0, "", ""
	}
	all, err := open(t, s, cloudtest.Token).List(t.Context())
	if err != nil || len(all) != 6 || all[5].Name != "forgotten" {
		t.Fatalf("%v, %+v", err, all)
	}
	if m := all[4]; m.Name != "e" || m.ID != "3164448" || m.Region != "fra1" || m.State != cloud.Running || m.Address().String() != "203.0.113.9" || !m.Created.Equal(made) || m.Monthly.String() != "$4.00" || len(m.Private) != 1 {
		t.Errorf("%+v", m)
	}
	if _, err := open(t, s, "stolen-secret").List(t.Context()); !errors.Is(err, honeyant.Permission) || strings.Contains(err.Error(), "stolen") || !strings.Contains(err.Error(), "DIGITALOCEAN_ACCESS_TOKEN") {
		t.Errorf("with a wrong token: %v", err)
	}
}

func TestALifeAtDigitalOcean(t *testing.T) {
	s := cloudtest.DigitalOcean(t)
	s.Slow = 1
	p, ctx := open(t, s, cloudtest.Token), t.Context()
	order := cloud.Order{Name: "ant-1", Plan: "s-1vcpu-512mb-10gb", Script: "#!/bin/sh\necho hello\n", Key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample me@home", Colony: "c0ffee"}
	if plans, err := p.Plans(ctx, ""); err != nil || len(plans) == 0 || plans[0].Region != "" {
		t.Errorf("an empty account has no usual region: %+v, %v", plans, err)
	}
	order.Region = "moon1"
	if _, err := p.Create(ctx, order); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "invalid region") {
		t.Errorf("a region that is none: %v", err)
	}
	order.Region = "fra1"
	m, err := p.Create(ctx, order)
	if err != nil || m.ID == "" || s.Instances()[0].Script != order.Script || !slices.Contains(s.Calls(), "POST /v2/account/keys") {
		t.Fatalf("%v, %+v, %+v", err, m, s.Instances())
	}
	looked := false
	s.Refuse = func(call, _ string) (int, string, string) { // two orders look for the key at once, and both do not find it
		if call != "GET /v2/account/keys/{print}" || looked {
			return 0, "", ""
		}
		looked = true
		return http.StatusNotFound, "not_found", "The resource you were accessing could not be found."
	}
	if _, err := p.Create(ctx, order); err != nil || !looked {
		t.Errorf("after another order has brought the key: %v", err)
	}
	for _, want := range []cloud.State{cloud.Starting, cloud.Running} {
		if m, err = p.Look(ctx, m); err != nil || m.State != want || m.Colony != "c0ffee" {
			t.Errorf("%v, %+v; want %s", err, m, want)
		}
	}
	if err := p.Delete(ctx, m); err != nil {
		t.Error(err)
	}
	if _, err := p.Look(ctx, m); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("after its end: %v", err)
	}

	s.Refuse = func(call, _ string) (int, string, string) {
		if call == "POST /v2/droplets" {
			return http.StatusServiceUnavailable, "service_unavailable", "try later"
		}
		return 0, "", ""
	}
	before := len(s.Calls())
	if _, err := p.Create(ctx, order); !errors.Is(err, honeyant.Unavailable) {
		t.Error(err)
	}
	if again := slices.DeleteFunc(s.Calls()[before:], func(c string) bool { return c != "POST /v2/droplets" }); len(again) != 1 {
		t.Errorf("the order was sent %d times", len(again))
	}
}

func TestBusyComesFromCounters(t *testing.T) {
	s := cloudtest.DigitalOcean(t)
	s.Add(cloudtest.Instance{Name: "a", Region: "fra1", State: "running", Busy: []float64{50, 1, 2}})
	list, err := open(t, s, cloudtest.Token).Busy(t.Context(), cloud.VM{ID: "3164444"}, time.Now().Add(-cloud.Lookback))
	if err != nil || len(list) != 3 || math.Abs(list[0].Percent-50) > 0.01 || math.Abs(list[2].Percent-2) > 0.01 || time.Since(list[2].At) > time.Minute {
		t.Errorf("%v, %+v", err, list)
	}
}

func TestPlansAreThoseOfTheRegion(t *testing.T) {
	s := cloudtest.DigitalOcean(t)
	plans, err := open(t, s, cloudtest.Token).Plans(t.Context(), "fra1")
	if err != nil || len(plans) != 1 || plans[0].ID != "s-1vcpu-512mb-10gb" || plans[0].MemoryGB != 0.5 || plans[0].Monthly.String() != "$4.00" {
		t.Errorf("%v, %+v", err, plans)
	}
	if _, err := open(t, s, cloudtest.Token).Plans(t.Context(), "moon1"); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "fra1, nyc3") {
		t.Errorf("a region that is none: %v", err)
	}
}

func TestAFullAccountIsClear(t *testing.T) {
	s := cloudtest.DigitalOcean(t)
	s.Refuse = func(call, _ string) (int, string, string) {
		if call == "POST /v2/droplets" {
			return http.StatusUnprocessableEntity, "unprocessable_entity", "creating this/these droplet(s) will exceed your droplet limit"
		}
		return 0, "", ""
	}
	if _, err := open(t, s, cloudtest.Token).Create(t.Context(), cloud.Order{Name: "ant-1", Region: "fra1"}); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "droplet limit") {
		t.Error(err)
	}
}
