// This file loads the colony's sites into Caddy, which takes a configuration whole or not at all. A
// site that cannot be loaded is left out or keeps its last definition, and costs no other site a
// request.

package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// retryPace is how often a refused site is checked again, which troubles no client.
	retryPace = 5 * time.Second
	// reloadRetryPace is the same for one that only a load could refuse.
	reloadRetryPace = 2 * time.Minute
)

// colonySite is a definition with this machine's paths.
type colonySite struct {
	entry registry.Entry
	mount string
	site  spec.Site
	add   Addition
	fault error // why it can never be loaded here
}

func (s colonySite) same(other colonySite) bool {
	return s.entry.Key == other.entry.Key && s.mount == other.mount && bytes.Equal(s.entry.Value, other.entry.Value)
}

func (s colonySite) id() string { return spec.SiteID(s.site.Name) }

func (s colonySite) privateWildcard() bool {
	return s.site.Internal && strings.HasPrefix(s.site.Name, "*.")
}

// rejectedSite says why a wanted site is not loaded.
type rejectedSite struct {
	site  colonySite
	err   error
	since time.Time
	retry time.Time
}

// errShadowed is the refusal that `site import` expects, until it has removed the addition.
var errShadowed = &fault{"the machine has added a site of that name for itself", "Move it into the colony, with its users. Run there: honeyant site import"}

// resolve returns the sites in the order of their keys. Of two with one key, the later counts.
func (f *follower) resolve(list siteList) []colonySite {
	byKey := map[string]colonySite{}
	for _, entry := range list.Entries {
		s := colonySite{entry: entry, mount: list.Mount}
		s.site, s.fault = spec.LoadSite(entry.Key, entry.Value, list.Mount)
		s.add = Addition{
			Root: s.site.Root, PHP: s.site.PHP, To: s.site.To, Follow: s.site.Follow, Dav: s.site.Dav, S3: s.site.S3,
			SFTP: s.site.SFTP, SFTPListen: s.site.SFTPListen, Anonymous: s.site.Anonymous, Internal: s.site.Internal,
			Expose: s.site.Expose, Dashboard: s.site.Dashboard, Terminal: s.site.Terminal, Admins: s.site.Admins,
			Private: s.site.Private, SiteOptions: s.site.SiteOptions,
		}
		s.add.FPM = phpfpm.PoolSocket(s.site.UID)
		if app := s.site.Release.App; app != "" {
			s.add.Gate = string(spec.GateOf(f.d.Colony, app))
			s.add.AppDir = access.RealMount(list.Mount) + spec.AppDir(app)
		}
		if s.site.SFTP == "" {
			s.add.Site = []string{s.site.Name}
		}
		if s.privateWildcard() { // in a Caddyfile, that would hold for the names below it too
			s.add.Internal = false
		}
		if s.fault == nil {
			s.fault = Source(s.add).checkLines()
		}
		if s.site.NeedsUsers() {
			s.add.Users = usersFileIn(f.dir)
		}
		if s.site.Dav != "" && s.site.Dashboard == "" {
			s.add.Dashboard = f.daemon.Socket
		}
		byKey[entry.Key] = s
	}
	return inOrder(byKey)
}

func inOrder(byKey map[string]colonySite) (all []colonySite) {
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		all = append(all, byKey[key])
	}
	return all
}

// merged returns base with changes, which replace the sites of their keys.
func merged(base, changes []colonySite) []colonySite {
	return inOrder(byKey(slices.Concat(base, changes)))
}

func byKey(sites []colonySite) map[string]colonySite {
	all := map[string]colonySite{}
	for _, s := range sites {
		all[s.entry.Key] = s
	}
	return all
}

func additionsOf(sites []colonySite) (all []Addition) {
	for _, s := range sites {
		all = append(all, s.add)
	}
	return all
}

func confine(sites []colonySite) {
	for _, s := range sites {
		hideReleases(s.site.Release)
		for _, dir := range s.site.Directories() {
			access.Confine(dir, s.mount)
		}
	}
}

// claims returns the names that the machine's own configuration has, by spec.SiteID, with what
// to do about each.
func claims(own *written) map[string]error {
	all := map[string]error{}
	for _, a := range own.added {
		for _, name := range a.Names() {
			all[spec.SiteID(name)] = errShadowed
		}
	}
	for _, name := range own.handwritten() {
		all[spec.SiteID(name)] = &fault{own.source.Name() + " has a site of that name", "Remove it from that file, and run there: honeyant gateway reload"}
	}
	return all
}

// admit returns base with those of the changes that try accepts. It finds the others by halving,
// so that one bad site among a thousand costs twenty tries.
func admit(base, changes []colonySite, try func([]colonySite) error, refuse func(colonySite, error)) []colonySite {
	if len(changes) == 0 {
		return base
	}
	all := merged(base, changes)
	err := try(all)
	if err == nil {
		return all
	}
	if len(changes) == 1 {
		refuse(changes[0], err)
		return base
	}
	half := len(changes) / 2
	return admit(admit(base, changes[:half], try, refuse), changes[half:], try, refuse)
}

// loadError is a refusal that the checks before a load have missed.
type loadError struct{ error }

func (f *follower) serves(own *written, sites []colonySite) bool {
	now := f.d.running
	return now != nil && now.own == own && slices.EqualFunc(now.sites, sites, colonySite.same)
}

// try serves the sites beside the machine's own.
func (f *follower) try(ctx context.Context, own *written, sites []colonySite) error {
	d := f.d
	if f.serves(own, sites) {
		return nil
	}
	next, err := d.prepare(own, sites, nil)
	if err == nil && f.started { // at a start, the sockets may be a predecessor's
		err = d.checkPorts(next)
	}
	if err == nil && len(sites) > 0 {
		next, err = d.prepare(own, sites, f.parts.configure)
	}
	switch {
	case err != nil:
		return err
	case !f.started, bytes.Equal(next.config, d.running.config): // such as for the next release
		return d.load(next)
	}
	if _, err := d.swap(ctx, next); err != nil {
		return loadError{err}
	}
	return nil
}

// apply serves what it can of the colony's list. earlier are the definitions that have worked.
func (f *follower) apply(ctx context.Context, own *written, earlier []colonySite) error {
	list := f.listed.Load()
	setClaims(list, earlier)
	f.wanted = nil
	if f.parts != nil {
		f.wanted = f.resolve(*list)
	}
	refused, taken, was := map[string]rejectedSite{}, claims(own), byKey(earlier)
	refuse := func(s colonySite, err error) {
		pace := retryPace
		if errors.As(err, new(loadError)) {
			pace = reloadRetryPace
		}
		refused[s.entry.Key] = rejectedSite{s, err, cmp.Or(f.refused[s.entry.Key].since, time.Now().UTC()), time.Now().Add(pace)}
	}
	var kept, changes []colonySite
	for _, s := range f.wanted {
		key, rival := s.entry.Key, taken[s.id()]
		old, known := was[key]
		if known && old.fault == nil && rival == nil {
			kept = append(kept, old)
		}
		unfit := s.faultHere()
		switch last := f.refused[key]; {
		case rival != nil:
			refuse(s, rival)
		case unfit != nil:
			refuse(s, unfit)
		case known && old.same(s):
		case last.site.same(s) && last.site.entry.Version == s.entry.Version && time.Now().Before(last.retry):
			refused[key] = last
		default:
			changes = append(changes, s)
		}
	}
	check := func(sites []colonySite) error {
		if f.serves(own, sites) {
			return nil
		}
		_, err := f.d.prepare(own, sites, f.parts.configure)
		return err
	}
	try := func(sites []colonySite) error { return f.try(ctx, own, sites) }
	served := admit(nil, kept, check, refuse) // without a load, which would leave out good ones
	served = admit(nil, served, try, refuse)
	served = admit(served, changes, try, refuse)
	err := try(served)
	if ctx.Err() != nil || f.d.running == nil {
		return cmp.Or(err, ctx.Err())
	}
	setClaims(list, f.d.running.sites)
	f.settle(refused)
	if err == nil {
		f.applied = list
		f.store(list, served)
	}
	return err
}

// settle tells the log and the monitor what has come of a list.
func (f *follower) settle(refused map[string]rejectedSite) {
	served := byKey(f.d.running.sites)
	for _, s := range f.wanted {
		key := s.entry.Key
		now, ok := refused[key]
		if ok && served[key].same(s) { // only its earlier definition has failed
			delete(refused, key)
		} else if last := f.refused[key]; ok && (last.err == nil || last.err.Error() != now.err.Error()) {
			f.d.Log.Error("a site of the colony was refused", "code", logcode.ConfigRefused, "site", s.site.Name, "error", now.err.Error())
		}
	}
	f.refused = refused
	f.monitor.show(targetsOf(f.d.running, f.wanted, refused))
}

func (f *follower) retryIsDue() bool {
	for _, r := range f.refused {
		if time.Now().After(r.retry) {
			return true
		}
	}
	return false
}

// faultHere says what keeps this machine from serving the site. It does not touch the mount.
func (s colonySite) faultHere() error {
	if s.fault != nil {
		return s.fault
	}
	return systemUser(s.site.Terminal)
}

// reload reads the machine's own configuration again. A name that it gives up goes to the colony's
// site in the same load, so that `site import` costs no request.
func (f *follower) reload(ctx context.Context) (took time.Duration, err error) {
	d := f.d
	own, err := d.Source.snapshot(f.parts != nil || d.running.own.missing)
	if err != nil {
		return 0, err
	}
	before, taken := claims(d.running.own), claims(own)
	served := d.running.sites
	for _, s := range served {
		if taken[s.id()] != nil {
			return 0, fmt.Errorf("%s is a site of the colony; change it with `honeyant site add --replace`, or first run: honeyant site rm %[1]s", s.site.Name)
		}
	}
	freed := slices.DeleteFunc(slices.Clone(f.wanted), func(s colonySite) bool {
		return before[s.id()] == nil || taken[s.id()] != nil || s.faultHere() != nil
	})
	next, err := d.prepare(own, merged(served, freed), f.parts.configure)
	if err != nil {
		return 0, err
	}
	defer wait.Wake(f.wake)
	f.applied = nil
	return d.swap(ctx, next)
}
