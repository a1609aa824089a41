// Package digitalocean rents machines at DigitalOcean (cloud.Provider).
package digitalocean

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/digitalocean/godo"
	"golang.org/x/oauth2"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/provision/cloud"
)

const (
	name         = "digitalocean"
	defaultImage = "ubuntu-24-04-x64"
	callTime     = 30 * time.Second
	pageSize     = 200
	readAgain    = 4 // times, after a refusal for haste or a server's fault
)

// Provider is an account at DigitalOcean. Safe for concurrent use.
type Provider struct {
	read  *godo.Client // asks again by itself
	write *godo.Client // does not: what had no answer may have been made
}

// Open takes a personal access token, and the API's URL if it is not the usual one.
func Open(token, url string) (*Provider, error) {
	client := func(again int) (*godo.Client, error) {
		c := oauth2.NewClient(context.Background(), oauth2.StaticTokenSource(&oauth2.Token{AccessToken: token}))
		c.Timeout = callTime
		options := []godo.ClientOpt{godo.WithRetryAndBackoffs(godo.RetryConfig{RetryMax: again, RetryWaitMin: godo.PtrTo(1.0), RetryWaitMax: godo.PtrTo(15.0)})}
		if url != "" {
			options = append(options, godo.SetBaseURL(url))
		}
		return godo.New(c, options...)
	}
	read, err1 := client(readAgain)
	write, err2 := client(0)
	if err := errors.Join(err1, err2); err != nil {
		return nil, honeyant.E("digitalocean.Open", honeyant.Invalid, url, err)
	}
	return &Provider{read: read, write: write}, nil
}

// Name returns the provider's.
func (*Provider) Name() string { return name }

// pages collects all pages of a list.
func pages[T any](ask func(o *godo.ListOptions) ([]T, *godo.Response, error)) (all []T, err error) {
	for o := (&godo.ListOptions{Page: 1, PerPage: pageSize}); ; o.Page++ {
		page, answer, err := ask(o)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if answer.Links == nil || answer.Links.IsLastPage() {
			return all, nil
		}
	}
}

// Plans are the sizes that can be had now, in a region or anywhere. The account's usual region is
// that of its newest droplet.
func (p *Provider) Plans(ctx context.Context, region string) ([]cloud.Plan, error) {
	if region == "" {
		all, err := p.List(ctx)
		if err != nil {
			return nil, err
		}
		if len(all) > 0 {
			region = slices.MaxFunc(all, func(a, b cloud.VM) int { return a.Created.Compare(b.Created) }).Region
		}
	}
	sizes, err := pages(func(o *godo.ListOptions) ([]godo.Size, *godo.Response, error) { return p.read.Sizes.List(ctx, o) })
	if err != nil {
		return nil, fault("list the plans", "", err)
	}
	var regions []string
	for _, s := range sizes {
		regions = append(regions, s.Regions...)
	}
	if slices.Sort(regions); region != "" && !slices.Contains(regions, region) {
		return nil, honeyant.E("find the region", honeyant.Invalid, region, fmt.Errorf("unknown region; DigitalOcean has %s", strings.Join(slices.Compact(regions), ", ")))
	}
	var plans []cloud.Plan
	for _, s := range sizes {
		if !s.Available || region != "" && !slices.Contains(s.Regions, region) || s.GPUInfo != nil {
			continue
		}
		plans = append(plans, cloud.Plan{ID: s.Slug, Name: s.Slug, Region: region, VCPU: float64(s.Vcpus), MemoryGB: float64(s.Memory) / 1024, DiskGB: float64(s.Disk),
			Monthly: advice.Money{Amount: s.PriceMonthly, Currency: "USD"}})
	}
	return plans, nil
}

// List is every droplet.
func (p *Provider) List(ctx context.Context) ([]cloud.VM, error) {
	droplets, err := pages(func(o *godo.ListOptions) ([]godo.Droplet, *godo.Response, error) { return p.read.Droplets.List(ctx, o) })
	if err != nil {
		return nil, fault("list the machines", "", err)
	}
	gpus, err := pages(func(o *godo.ListOptions) ([]godo.Droplet, *godo.Response, error) {
		return p.read.Droplets.ListWithGPUs(ctx, o)
	}) // are in no other list
	if err != nil {
		return nil, fault("list the machines with GPUs", "", err)
	}
	droplets = append(droplets, gpus...)
	var all []cloud.VM
	for _, d := range droplets {
		all = append(all, machine(&d))
	}
	return all, nil
}

func machine(d *godo.Droplet) cloud.VM {
	m := cloud.VM{Provider: name, ID: strconv.Itoa(d.ID), Name: d.Name, Plan: d.SizeSlug, State: cloud.Unknown, User: "root"}
	if s, ok := map[string]cloud.State{"new": cloud.Starting, "active": cloud.Running, "off": cloud.Stopped, "archive": cloud.Stopped}[d.Status]; ok {
		m.State = s
	}
	for _, t := range d.Tags {
		if colony, ok := strings.CutPrefix(t, cloud.ColonyTag+":"); ok {
			m.Colony = colony
		}
	}
	if d.Region != nil {
		m.Region = d.Region.Slug
	}
	if d.Image != nil {
		m.Image = d.Image.Slug
	}
	if d.Size != nil {
		m.Monthly = advice.Money{Amount: d.Size.PriceMonthly, Currency: "USD"}
	}
	m.Created, _ = time.Parse(time.RFC3339, d.Created) // the zero time is an age that shows that something is wrong
	if d.Networks != nil {
		for _, n := range d.Networks.V4 {
			if n.Type == "public" {
				m.Public = append(m.Public, cloud.Addresses(n.IPAddress)...)
			} else {
				m.Private = append(m.Private, cloud.Addresses(n.IPAddress)...)
			}
		}
		for _, n := range d.Networks.V6 {
			m.Public = append(m.Public, cloud.Addresses(n.IPAddress)...)
		}
	}
	return m
}

// Create orders a droplet. Without a key of the account's a password would come by mail and have to
// be changed at the first login, so the key is put there.
func (p *Provider) Create(ctx context.Context, o cloud.Order) (cloud.VM, error) {
	q := &godo.DropletCreateRequest{Name: o.Name, Region: o.Region, Size: o.Plan, Image: godo.DropletCreateImage{Slug: cmp.Or(o.Image, defaultImage)}, UserData: o.Script, Monitoring: true}
	if o.Colony != "" {
		q.Tags = []string{cloud.ColonyTag + ":" + o.Colony}
	}
	if o.Key != "" {
		print, err := p.key(ctx, o.Key)
		if err != nil {
			return cloud.VM{}, err
		}
		q.SSHKeys = []godo.DropletCreateSSHKey{{Fingerprint: print}}
	}
	d, _, err := p.write.Droplets.Create(ctx, q)
	if err != nil {
		return cloud.VM{}, fault("make a machine", "", err)
	}
	return machine(d), nil
}

// key makes sure that the account has a public key, and answers its fingerprint.
func (p *Provider) key(ctx context.Context, line string) (string, error) {
	words := strings.Fields(line)
	if len(words) < 2 {
		return "", honeyant.E("read the key", honeyant.Invalid, line, nil)
	}
	raw, err := base64.StdEncoding.DecodeString(words[1])
	if err != nil {
		return "", honeyant.E("read the key", honeyant.Invalid, line, err)
	}
	sum := md5.Sum(raw) // how the API names keys
	print := strings.ReplaceAll(fmt.Sprintf("% x", sum), " ", ":")
	_, _, err = p.read.Keys.GetByFingerprint(ctx, print)
	if err = fault("look for the key", print, err); err == nil || !errors.Is(err, honeyant.NotExist) {
		return print, err
	}
	label := "honeyant"
	if len(words) > 2 {
		label = words[2]
	}
	if _, _, err = p.write.Keys.Create(ctx, &godo.KeyCreateRequest{Name: label, PublicKey: line}); err != nil {
		if _, _, missing := p.read.Keys.GetByFingerprint(ctx, print); missing == nil {
			return print, nil // one of several orders was faster
		}
	}
	return print, fault("add the key", print, err)
}

func number(m cloud.VM) int {
	id, _ := strconv.Atoi(m.ID) // 0, which no droplet has, is refused there
	return id
}

// Look asks for one droplet.
func (p *Provider) Look(ctx context.Context, m cloud.VM) (cloud.VM, error) {
	d, _, err := p.read.Droplets.Get(ctx, number(m))
	if err != nil {
		return m, fault("look at", m.Name, err)
	}
	return machine(d), nil
}

// Open has nothing to do: a droplet has no firewall unless a person gives it one.
func (*Provider) Open(context.Context, cloud.VM, uint16) error { return nil }

// Busy returns the processor use by the hour, or in longer steps if that is what is kept.
func (p *Provider) Busy(ctx context.Context, m cloud.VM, since time.Time) ([]cloud.Sample, error) {
	answer, _, err := p.read.Monitoring.GetDropletCPU(ctx, &godo.DropletMetricsRequest{HostID: m.ID, Start: since, End: time.Now()})
	if err != nil {
		return nil, fault("ask for the processor use of", m.Name, err)
	}
	return samples(answer), nil
}

// samples makes percentages by the hour of counters, one for each thing that processors do, in
// seconds since the start.
func samples(answer *godo.MetricsResponse) (list []cloud.Sample) {
	type count struct{ idle, all float64 }
	at := map[int64]count{}
	for _, stream := range answer.Data.Result {
		for _, v := range stream.Values {
			when := v.Timestamp.Time().Unix()
			c := at[when]
			c.all += float64(v.Value)
			if mode := stream.Metric["mode"]; mode == "idle" || mode == "iowait" {
				c.idle += float64(v.Value)
			}
			at[when] = c
		}
	}
	var times []int64
	for t := range at {
		times = append(times, t)
	}
	slices.Sort(times)
	for i, from := 1, 0; i < len(times); i++ {
		a, b := at[times[from]], at[times[i]]
		if b.all <= a.all || b.idle < a.idle { // it was started anew
			from = i
			continue
		}
		if times[i]-times[from] < 3600 && i < len(times)-1 {
			continue
		}
		list = append(list, cloud.Sample{At: time.Unix(times[i], 0), Percent: 100 * (1 - (b.idle-a.idle)/(b.all-a.all))})
		from = i
	}
	return list
}

// Delete gives a droplet back. Asking again is harmless: no other one gets its ID.
func (p *Provider) Delete(ctx context.Context, m cloud.VM) error {
	_, err := p.read.Droplets.Delete(ctx, number(m))
	return fault("delete a machine", "", err)
}

// fault gives an error of the API a kind and leaves of its text what helps.
func fault(what, object string, err error) error {
	if err == nil {
		return nil
	}
	var api *godo.ErrorResponse
	if !errors.As(err, &api) || api.Response == nil {
		return honeyant.E(what, honeyant.Unavailable, object, err)
	}
	text := api.Message
	if text == "" {
		text = api.Response.Status
	}
	kind := honeyant.Unavailable
	switch api.Response.StatusCode {
	case http.StatusNotFound:
		kind = honeyant.NotExist
	case http.StatusUnauthorized:
		kind = honeyant.Permission
		text += ". Check DIGITALOCEAN_ACCESS_TOKEN, or run `doctl auth init`."
	case http.StatusForbidden:
		kind = honeyant.Permission
		text += ". The token may be read-only."
	case http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity:
		kind = honeyant.Invalid
	}
	return honeyant.E(what, kind, object, fmt.Errorf("DigitalOcean says: %s", text))
}
