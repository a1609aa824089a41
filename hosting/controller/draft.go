// This file checks a proposed change and plans its undo. The undo never leads back to a definition
// that has not yet worked.

package controller

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
)

// draft is a request that has passed the checks.
type draft struct {
	plan
	Reply
	ends []*pendingChange // changes that work, and that cannot be taken back beside this one
}

func (r *Request) check() error {
	keys := slices.Sorted(slices.Values(r.Keys()))
	switch count := len(keys); {
	case count == 0 || count > maxSteps:
		return invalid("one change takes 1 to %d sites and services, not %d", maxSteps, count)
	case len(slices.Compact(keys)) < count:
		return invalid("the change names one site or service twice")
	case r.isPause() && (len(r.Pause)+len(r.Hold) < count || r.Keep):
		return invalid("a pause cannot be a part of another change")
	case r.Trial < 0 || r.Trial > LongestTrial:
		return invalid("--trial takes at most %s", human.About(LongestTrial))
	}
	for _, s := range r.Sites {
		if err := s.Check(); err != nil {
			return invalid("%w", err)
		}
	}
	for _, s := range r.Services {
		switch {
		case s.Path == "/" || path.Clean("/"+s.Path) != s.Path:
			return invalid("%q is no directory inside the colony", s.Path)
		case (s.Recipe == "") == (len(s.Command) == 0):
			return invalid("the service in %s needs either a recipe or a command", s.Path)
		case s.Port < 0 || s.Port > spec.MaxServicePort:
			return invalid("the port of a service is at most %d", spec.MaxServicePort)
		case s.Release.Check() != nil, s.Release.App != "" && s.Path != spec.AppDir(s.Release.App):
			return invalid("the service in %s names no release of its application", s.Path)
		}
	}
	return nil
}

func (b *registryState) draft(r *Request) (*draft, error) {
	if err := cmp.Or(r.check(), b.checkPauses(r)); err != nil {
		return nil, err
	}
	d := &draft{plan: plan{Import: r.Import, Keep: r.Keep, Ends: r.Ends, Repause: r.Repause, Served: map[string]witness{}}}
	if err := cmp.Or(b.checkNames(r), d.checkSpellings(b, r)); err != nil {
		return nil, err
	}
	if err := d.addSteps(b, r); err != nil {
		return nil, err
	}
	if err := cmp.Or(d.addHolds(b, r), d.checkApplications(r)); err != nil {
		return nil, err
	}
	rules := &rules{mount: r.Mount, actual: r.Actual, missing: map[string]bool{}}
	warnings, refused := rules.check(b, d.Steps)
	d.Warnings = append(d.Warnings, warnings...)
	for _, t := range b.open() {
		err := rules.blocks(d.Steps, t)
		switch {
		case err == nil:
		case t.Pause:
			refused = cmp.Or(refused, err)
		case t.Worked:
			d.ends = append(d.ends, t)
		default:
			refused = cmp.Or(refused, invalid("a change of %s is on trial; wait for its end. If it is taken back: %s", t.Subject(), honeyant.Plain(err)))
		}
	}
	if len(rules.missing) > 0 {
		return &draft{Reply: Reply{Unresolved: slices.Sorted(maps.Keys(rules.missing))}}, nil
	}
	if !r.isPause() {
		d.inherit(b)
	}
	switch {
	case !slices.ContainsFunc(d.Steps, step.isService):
		d.Trial = cmp.Or(r.Trial, SiteTrial)
	case d.reversible():
		d.Trial = cmp.Or(r.Trial, ServiceTrial)
	default:
		d.Trial = max(r.Trial, FirstStart)
	}
	return d, refused
}

func (b *registryState) checkPauses(r *Request) error {
	for _, t := range b.open() {
		if t.Pause && t.ID != r.Ends && slices.ContainsFunc(r.Keys(), t.has) {
			return invalid("%s has stopped %s; wait for its end, and try again", t.Purpose(), t.Subject())
		}
	}
	return nil
}

// checkNames refuses a name that can never get a certificate. A site that has such a name already
// can still be changed, since a Caddyfile may load a certificate that covers it.
func (b *registryState) checkNames(r *Request) error {
	for _, site := range r.Sites {
		stored := decode[spec.Site](b.entries[site.Key()].Value)
		if err := site.CheckCertifiable(); err != nil && !r.Import && stored.CheckCertifiable() == nil {
			return invalid("%w", err)
		}
	}
	return nil
}

// checkSpellings refuses a second site for one host. A pair from 0.6.0 can still be changed.
func (d *draft) checkSpellings(b *registryState, r *Request) error {
	spellings := map[string][]string{}
	for key := range b.entries {
		name, isSite := strings.CutPrefix(key, registry.Sites)
		if isSite {
			id := spec.SiteID(name)
			spellings[id] = append(spellings[id], name)
		}
	}
	for _, site := range r.Sites {
		own := strings.TrimPrefix(site.Key(), registry.Sites)
		id := spec.SiteID(own)
		for _, other := range spellings[id] {
			switch {
			case other == own:
			case b.entries[site.Key()].Version == 0:
				return invalid("%s is another spelling of the site %s; use that name", site.Name, other)
			default:
				d.Warnings = append(d.Warnings, fmt.Sprintf("%s and %s are one host, so visitors see only one of them. Remove the other with: honeyant site rm", site.Name, other))
			}
		}
		spellings[id] = append(spellings[id], own)
	}
	return nil
}

func encode(definition any) []byte {
	text, _ := json.Marshal(definition) // strings and numbers cannot fail
	return text
}

func (b *registryState) step(key string, value []byte) step {
	now := b.entries[key]
	return step{Key: key, Before: now.Value, After: value, From: now.Version, Write: !bytes.Equal(now.Value, value)}
}

func (d *draft) addSteps(b *registryState, r *Request) error {
	for _, service := range r.Services {
		d.Steps = append(d.Steps, b.step(spec.ServiceKey(service.Path), encode(service)))
	}
	for _, site := range r.Sites {
		s := b.step(site.Key(), encode(site))
		if s.Write && s.From != 0 && !r.Replace {
			there := decode[spec.Site](s.Before).At(r.Mount)
			return invalid("%s is there already, with %s. Choose another name, or add --replace", cmp.Or(there.Name, site.Name), there.Flags())
		}
		d.Steps = append(d.Steps, s)
	}
	for _, service := range r.Services {
		d.followPort(b, service)
	}
	for _, dir := range slices.Concat(r.Await, r.Restart, r.Pause) {
		key := spec.ServiceKey(dir)
		s := b.step(key, b.entries[key].Value)
		if s.From == 0 {
			return invalid("%s is no service of the colony; see: honeyant service ls", r.Mount+dir)
		}
		s.Write = !slices.Contains(r.Await, dir)
		if len(r.Pause) > 0 {
			s.After = nil
		}
		d.Steps = append(d.Steps, s)
	}
	for _, key := range r.Drop {
		s := b.step(key, nil)
		if !s.isSite() && !s.isService() {
			return invalid("%q is the key of no site or service", key)
		}
		d.Steps = append(d.Steps, s)
	}
	if r.Provider != nil {
		d.Steps = append(d.Steps, b.step(spec.DNSProviderKey, encode(r.Provider)))
	}
	for _, s := range d.Steps {
		if err := (registry.Change{Key: s.Key, Value: s.After}).Check(); err != nil {
			return err
		}
	}
	return nil
}

// followed is how a site names a service.
func followed(s spec.Service) string { return fmt.Sprintf("%s:%d", s.Path, s.Port) }

// followPort gives a service's new port to its sites. They would fail, and so undo the change.
func (d *draft) followPort(b *registryState, service spec.Service) {
	old := decode[spec.Service](b.entries[spec.ServiceKey(service.Path)].Value)
	if old.Port == service.Port || service.Port == 0 {
		return
	}
	for _, one := range b.after(nil) {
		if one.site.Follow == followed(old) && !d.has(one.key) {
			one.site.Follow = followed(service)
			if one.site.Release.App != "" { // the gates follow the site that was stored last
				one.site.Release = service.Release
			}
			d.Steps = append(d.Steps, b.step(one.key, encode(one.site)))
			d.Warnings = append(d.Warnings, fmt.Sprintf("%s follows this service, and changes to the port %d with it.", one.site.Name, service.Port))
		}
	}
}

// inherit takes the way back from the changes that this one overtakes before they have worked. It
// also takes on the sites that have followed such a service to its port, and those that such a
// release has dropped.
func (d *draft) inherit(b *registryState) {
	for _, t := range b.open() {
		steps, _ := b.live(t)
		if t.Worked && t.ID != d.Ends || t.Keep || !slices.ContainsFunc(steps, func(s step) bool { return d.has(s.Key) }) {
			continue
		}
		whole := slices.ContainsFunc(steps, func(s step) bool { return s.isService() && d.has(s.Key) })
		for _, earlier := range steps {
			i := slices.IndexFunc(d.Steps, func(s step) bool { return s.Key == earlier.Key })
			if i >= 0 {
				d.Steps[i].Before = earlier.Before
			} else if whole || earlier.dropsSite() && d.deploys(t.App) {
				d.Steps = append(d.Steps, step{Key: earlier.Key, Before: earlier.Before, After: earlier.After})
			}
		}
		maps.Copy(d.Served, t.Served)
	}
}

// after returns the definitions as they would be after the steps, by key.
func (b *registryState) after(steps []step) (all []definition) {
	entries := maps.Clone(b.entries)
	for _, s := range steps {
		entries[s.Key] = registry.Entry{Value: s.After}
	}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		all = append(all, define(key, entries[key].Value))
	}
	return all
}
