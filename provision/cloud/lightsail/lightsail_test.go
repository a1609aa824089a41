package lightsail_test

import (
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/provision/cloud"
	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
	"github.com/honeyant/honeyant/provision/cloud/lightsail"
)

func open(t *testing.T) *lightsail.Provider {
	t.Helper()
	p, err := lightsail.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestListAsksAllRegionsAndPages(t *testing.T) {
	s := cloudtest.Lightsail(t)
	made := time.Now().Add(-41 * 24 * time.Hour).Truncate(time.Second)
	for _, name := range []string{"a", "b", "c"} {
		s.Add(cloudtest.Instance{Name: name, Region: "eu-central-1", Plan: "nano_3_0", State: "running", Created: made, Address: "203.0.113.9"})
	}
	s.Add(cloudtest.Instance{Name: "old", Region: "us-east-1", Plan: "nano_1_0", State: "stopped", Created: made})
	s.Refuse = func(_, region string) (int, string, string) {
		if region == "ap-southeast-3" { // as regions answer that an account never opted into
			return http.StatusBadRequest, "UnrecognizedClientException", "The security token included in the request is invalid."
		}
		return 0, "", ""
	}
	p := open(t)
	all, err := p.List(t.Context())
	if err != nil || len(all) != 4 {
		t.Fatalf("%v, %+v", err, all)
	}
	if m := all[2]; m.Name != "c" || m.Region != "eu-central-1" || m.State != cloud.Running || m.Address().String() != "203.0.113.9" || !m.Created.Equal(made) || m.Monthly.String() != "$5.00" || m.User != "ubuntu" || len(m.Private) != 1 {
		t.Errorf("%+v", m)
	}
	if m := all[3]; m.Name != "old" || m.State != cloud.Stopped || m.Monthly.String() != "$5.00" || m.Address().IsValid() {
		t.Errorf("%+v", m)
	}

	s.Refuse = func(call, region string) (int, string, string) {
		if region == "us-east-1" && call == "GetInstances" {
			return http.StatusBadRequest, "AccessDeniedException", "User is not authorized to perform lightsail:GetInstances"
		}
		return 0, "", ""
	}
	if all, err = p.List(t.Context()); len(all) != 3 || !errors.Is(err, honeyant.Permission) || !strings.Contains(err.Error(), "us-east-1") || strings.Contains(err.Error(), "https response") {
		t.Errorf("one region is closed: %d machines, %v", len(all), err)
	}
}

// An organisation that allows only eu-central-1 answers AccessDenied everywhere else, also where
// the list of regions is asked for.
func TestOnlyOneRegionIsAllowed(t *testing.T) {
	s := cloudtest.Lightsail(t)
	t.Setenv("AWS_REGION", "eu-central-1")
	s.Add(cloudtest.Instance{Name: "a", Region: "eu-central-1", Plan: "nano_3_0", State: "running", Created: time.Now()})
	s.Refuse = func(_, region string) (int, string, string) {
		if region != "eu-central-1" {
			return http.StatusBadRequest, "AccessDeniedException", "User is not authorized to perform this with an explicit deny in a service control policy"
		}
		return 0, "", ""
	}
	p := open(t)
	all, err := p.List(t.Context())
	if len(all) != 1 || err == nil {
		t.Errorf("%+v, %v", all, err)
	}
	if rest := cloud.Seen(err, "eu-central-1"); rest != nil {
		t.Errorf("a machine can be made all the same: %v", rest)
	}
	if cloud.Seen(err, "us-east-1") == nil {
		t.Error("a region that may not be looked into can take a machine")
	}
	if plans, err := p.Plans(t.Context(), "eu-central-1"); err != nil || len(plans) == 0 {
		t.Errorf("%v, %v", plans, err)
	}
}

func TestPlansAreForLinux(t *testing.T) {
	cloudtest.Lightsail(t)
	plans, err := open(t).Plans(t.Context(), "eu-central-1b")
	if err != nil || len(plans) != 3 {
		t.Fatalf("%v, %+v", err, plans)
	}
	if p := plans[1]; p.ID != "nano_ipv6_3_0" || p.Name != "nano-ipv6" || !p.OnlyIPv6 || p.Monthly.Amount != 3.5 || p.MemoryGB != 0.5 || p.DiskGB != 20 || p.VCPU != 2 {
		t.Errorf("%+v", p)
	}
}

func TestALifeAtLightsail(t *testing.T) {
	s := cloudtest.Lightsail(t)
	s.Slow = 1
	p, ctx := open(t), t.Context()
	hurry := 2 // refusals for haste, after which the library asks again
	s.Refuse = func(call, _ string) (int, string, string) {
		if call == "CreateInstances" && hurry > 0 {
			hurry--
			return http.StatusBadRequest, "ThrottlingException", "Rate exceeded"
		}
		return 0, "", ""
	}
	m, err := p.Create(ctx, cloud.Order{Name: "ant-1", Plan: "nano_3_0", Script: "#!/bin/sh\necho hello\n", Colony: "c0ffee"})
	if err != nil || m.Region != "eu-central-1" {
		t.Fatalf("%v, %+v", err, m)
	}
	script := s.Instances()[0].Script
	word := strings.Fields(script)
	if raw, err := base64.StdEncoding.DecodeString(word[1]); err != nil || string(raw) != "#!/bin/sh\necho hello\n" || strings.Contains(script, "\n") {
		t.Errorf("the script is %q", script)
	}
	if _, err := p.Create(ctx, cloud.Order{Name: "ant-1", Plan: "nano_3_0"}); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("a name twice: %v", err)
	}
	if _, err := p.Create(ctx, cloud.Order{Name: "ant-2", Plan: "nano_3_0", Region: "mars-1"}); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "us-east-1") {
		t.Errorf("a region that is none: %v", err)
	}
	for _, want := range []cloud.State{cloud.Starting, cloud.Running} {
		if m, err = p.Look(ctx, m); err != nil || m.State != want || m.Colony != "c0ffee" {
			t.Errorf("%v, %+v; want %s", err, m, want)
		}
	}
	if err := p.Open(ctx, m, 7268); err != nil || !slices.Equal(s.Instances()[0].Ports, []int{7268}) {
		t.Errorf("%v, %+v", err, s.Instances()[0].Ports)
	}
	if err := p.Delete(ctx, m); err != nil {
		t.Error(err)
	}
	if _, err := p.Look(ctx, m); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("after its end: %v", err)
	}
}

// An order whose answer is a server's fault may have been carried out: it is not sent again [V2].
func TestAnOrderIsSentOnce(t *testing.T) {
	s := cloudtest.Lightsail(t)
	s.Refuse = func(call, _ string) (int, string, string) {
		if call == "CreateInstances" {
			return http.StatusInternalServerError, "ServiceException", "oops"
		}
		return 0, "", ""
	}
	if _, err := open(t).Create(t.Context(), cloud.Order{Name: "ant-1", Plan: "nano_3_0"}); !errors.Is(err, honeyant.Unavailable) {
		t.Error(err)
	}
	if calls := slices.DeleteFunc(s.Calls(), func(c string) bool { return c != "CreateInstances" }); len(calls) != 1 {
		t.Errorf("sent %d times", len(calls))
	}
}

func TestBusyIsInOrder(t *testing.T) {
	s := cloudtest.Lightsail(t)
	s.Add(cloudtest.Instance{Name: "a", Region: "eu-central-1", State: "running", Created: time.Now().Add(-time.Hour * 90), Busy: []float64{50, 1, 2}})
	list, err := open(t).Busy(t.Context(), cloud.VM{ID: "a", Region: "eu-central-1"}, time.Now().Add(-cloud.Lookback))
	if err != nil || len(list) != 3 || list[0].Percent != 50 || list[2].Percent != 2 || time.Since(list[2].At) > time.Minute {
		t.Errorf("%v, %+v", err, list)
	}
}

func TestWithoutCredentials(t *testing.T) {
	cloudtest.Lightsail(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	if _, err := lightsail.Open(t.Context()); !errors.Is(err, honeyant.Permission) || !strings.Contains(err.Error(), "AWS_ACCESS_KEY_ID") {
		t.Error(err)
	}
}

// What AWS refuses is said so that a person knows what to do, and without the secrets of the
// request that it repeats.
func TestRefusalsAreClear(t *testing.T) {
	s := cloudtest.Lightsail(t)
	var code, text string
	s.Refuse = func(call, _ string) (int, string, string) {
		if call == "CreateInstances" {
			return http.StatusBadRequest, code, text
		}
		return 0, "", ""
	}
	p := open(t)
	for _, c := range []struct {
		code, text string
		kind       honeyant.Kind
		says       string
	}{
		{"InvalidSignatureException", "The signature does not match.\n\nThe Canonical String should have been\n'x-amz-security-token:session-secret", honeyant.Permission, "AWS_SECRET_ACCESS_KEY"},
		{"UnrecognizedClientException", "The security token included in the request is invalid.", honeyant.Permission, "AWS_ACCESS_KEY_ID"},
		{"AccessDeniedException", "User: me is not authorized to perform: lightsail:CreateInstances", honeyant.Permission, "lightsail:CreateInstances"},
		{"InvalidInputException", "Sorry, you've reached the maximum number of instances for your account.", honeyant.Invalid, "maximum number of instances"},
	} {
		code, text = c.code, c.text
		_, err := p.Create(t.Context(), cloud.Order{Name: "ant-1", Plan: "nano_3_0", Script: "token"})
		if !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "session-secret") {
			t.Errorf("%s: %v", c.code, err)
		}
	}
	if _, err := p.Plans(t.Context(), "us-west-1"); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "us-east-1") {
		t.Errorf("a region of AWS that Lightsail is not in: %v", err)
	}
}

func TestCreateInAnotherRegion(t *testing.T) {
	s := cloudtest.Lightsail(t)
	_, err := open(t).Create(t.Context(), cloud.Order{Name: "far", Plan: "nano_3_0", Region: "us-east-1"})
	if made := s.Instances(); err != nil || len(made) != 1 || made[0].Region != "us-east-1" {
		t.Errorf("%v, %+v", err, made)
	}
}
