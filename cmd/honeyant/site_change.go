//go:build linux && !desk

// This file sends a change of sites to the leader, and waits for results such as certificates. It
// reads only reports on the stored versions.

package main

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/feature"
)

const (
	// readyPatience is for the first probe and the first certificate.
	readyPatience = 20 * time.Second
	sitePace      = 250 * time.Millisecond
)

// siteChange is a site with its versions in the registry. 0 is none.
type siteChange struct {
	site         spec.Site
	old, version uint64
}

func (b siteClient) changes() *controller.Client { return changeClient(b.call, cmp.Or(b.mounts...)) }

func (b siteClient) needGateway(ctx context.Context) error {
	gateways, err := b.gateways(ctx)
	if err == nil && len(gateways) == 0 {
		return errNoGateway
	}
	return err
}

func (b siteClient) versions(ctx context.Context) (map[string]uint64, error) {
	entries, err := b.registry().List(ctx, registry.Sites)
	byKey := map[string]uint64{}
	for _, e := range entries {
		byKey[e.Key] = e.Version
	}
	return byKey, err
}

// try has the colony change sites. It returns them also beside an error, if they may be stored.
func (b siteClient) try(ctx context.Context, r controller.Request) ([]siteChange, error) {
	return b.tryWith(ctx, r, b.changes().Try)
}

// tryWith is try with another way to send the change.
func (b siteClient) tryWith(ctx context.Context, r controller.Request, send func(context.Context, controller.Request) (spec.Change, error)) (sites []siteChange, _ error) {
	if err := b.needGateway(ctx); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.Sites, func(s spec.Site) bool { return len(s.Publish) > 0 }) {
		if err := needLevel(ctx, b.call, feature.Published, "sites with --publish"); err != nil {
			return nil, err
		}
	}
	before, err := b.versions(ctx)
	if err != nil {
		return nil, err
	}
	earlier, _ := b.list(ctx) // without it, the leader refuses another spelling
	r.Sites = spec.Respell(r.Sites, namesOfSites(earlier))
	if err := b.checkMarks(r.Sites, earlier); err != nil {
		return nil, err
	}
	change, err := send(ctx, r)
	if change.ID == "" {
		return nil, err
	}
	after, unread := b.versions(ctx)
	for _, s := range r.Sites {
		sites = append(sites, siteChange{site: s, old: before[s.Key()], version: after[s.Key()]})
	}
	switch {
	case change.State == spec.TakenBack:
		_, _ = b.await(ctx, readyPatience, sites, hasLoaded) // they follow in any case
		return nil, errTakenBack(change)
	case change.State == spec.Replaced:
		return sites, command.Usagef("%s; see `honeyant site ls`, and try again", controller.Explain(change))
	}
	return sites, cmp.Or(err, unread)
}

// checkMarks refuses new static files at the directory of a removed drive or service. The leader
// judges those that exist.
func (b siteClient) checkMarks(sites []spec.Site, stored []storedSite) error {
	for _, s := range sites {
		isKnown := func(old storedSite) bool {
			return old.Root == s.Root && old.Name == s.Name || slices.Contains(old.Writable(), s.Root)
		}
		if len(b.mounts) == 0 || slices.ContainsFunc(stored, isKnown) {
			continue
		}
		if err := s.At(b.mounts[0]).CheckMark(); err != nil {
			return command.Usage(err)
		}
	}
	return nil
}

func errTakenBack(c spec.Change) error {
	return command.Usagef("%s\nNothing was changed", controller.Explain(c))
}

// siteTest judges a gateway's report of a site, which is nil if it has none.
type siteTest func(r *spec.SiteReport, c siteChange) bool

func hasLoaded(r *spec.SiteReport, c siteChange) bool {
	if c.version == 0 {
		return r == nil
	}
	return r != nil && r.Version == c.version
}

// isSettled reports whether the gateway knows how visitors fare.
func isSettled(r *spec.SiteReport, c siteChange) bool {
	if !hasLoaded(r, c) || r.Refused { // try has waited for that
		return true
	}
	return r.Probed && (!r.NeedsCertificate || !r.CertificateUntil.IsZero() || r.CertificateError != "")
}

func everySite(m spec.Machine, sites []siteChange, test siteTest) bool {
	reports := m.SiteReports()
	fails := func(c siteChange) bool { return !test(reports[c.site.Key()], c) }
	return m.Heard && m.Report.Gateway != nil && !slices.ContainsFunc(sites, fails)
}

// await returns the gateways once all that can answer pass the test, or when patience ends.
func (b siteClient) await(ctx context.Context, patience time.Duration, sites []siteChange, test siteTest) ([]spec.Machine, error) {
	return controller.AwaitGateways(ctx, b.call, patience, func(m spec.Machine) bool { return everySite(m, sites, test) })
}
