// This file keeps a site out of the directories of other sites and services, also in snapshots,
// unless it was added at or in such a directory. Each step of a path costs one lookup, however many
// sites there are.

package access

import (
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	// surveyLife is how long the real paths of other sites count. A site's own is always fresh.
	surveyLife = 5 * time.Second
	// surveyPatience is how long requests wait for new ones: one slow directory must not stop all.
	surveyPatience = 100 * time.Millisecond
	// firstPatience is the same while none are known.
	firstPatience = 5 * time.Second

	serviceData = ".service" // has a service's volumes, and outlasts it
)

// claims are those of the colony's definitions, with this machine's paths.
type claims struct {
	mount string // its real path
	all   []spec.Claim
	sites map[string][]spec.Claim // by their directory as configured

	mu       sync.Mutex
	known    *claimScan
	next     chan struct{} // is closed when the running survey ends; nil without one
	patience time.Time     // until when requests wait for that
}

var claimed atomic.Pointer[claims]

// SetClaims tells all doors whose directories there are in the colony that is mounted at mount.
func SetClaims(mount string, all []spec.Claim) {
	c := &claims{mount: RealMount(mount), sites: map[string][]spec.Claim{}}
	for _, one := range all {
		alias := path.Join(mount, one.Dir)
		one.Dir = path.Join(c.mount, one.Dir)
		c.all = append(c.all, one)
		c.sites[alias] = append(c.sites[alias], one)
	}
	last := &claimScan{}
	if old := claimed.Load(); old != nil {
		old.mu.Lock()
		last = old.known
		old.mu.Unlock()
	}
	c.known = c.newScan(last.plotOf)
	c.known.looked = last.looked
	claimed.Store(c)
}

// plot is a claim with the place that its symlinks lead to.
type plot struct {
	spec.Claim
	real  string
	home  string // real, or the application's directory above a PHP site
	owner uint32 // of real
}

// claimScan is where the claims lay at one time.
type claimScan struct {
	mount    string
	made     time.Time // zero if it is only carried over
	looked   bool      // this or an earlier one has asked the file system
	plots    map[spec.Claim]plot
	at       map[string][]plot // by real and by home
	admitted sync.Map          // the real path that a turned site has passed with, by its claim
}

func (c *claims) newScan(find func(spec.Claim) plot) *claimScan {
	s := &claimScan{mount: c.mount, plots: map[spec.Claim]plot{}, at: map[string][]plot{}}
	for _, one := range c.all {
		if _, done := s.plots[one]; done || one.Use == spec.ForPages {
			continue
		}
		p := find(one)
		s.plots[one] = p
		for _, dir := range slices.Compact([]string{p.real, p.home}) {
			s.at[dir] = append(s.at[dir], p)
		}
	}
	return s
}

func (s *claimScan) plotOf(c spec.Claim) plot {
	if p, ok := s.plots[c]; ok {
		return p
	}
	return plot{Claim: c, real: c.Dir, home: c.Dir}
}

// locate looks where a claim lies now. A symlink that is refused claims nothing, or a page could
// hide the files of others with it.
func (s *claimScan) locate(c spec.Claim) plot {
	if c.Use.IsService() { // its path has no symlink
		return s.plotOf(c)
	}
	r, err := s.trace(c.Dir)
	if err != nil || s.checkLinks(r) != nil {
		return s.plotOf(c)
	}
	p := plot{Claim: c, real: r.end, home: r.end, owner: r.owner}
	for dir := path.Dir(p.home); c.Use == spec.ForPHP && p.owner != 0 && len(dir) > len(s.mount); dir = path.Dir(dir) {
		info, err := os.Lstat(dir)
		if err != nil || statOf(info).Uid != p.owner {
			break
		}
		p.home = dir
	}
	return p
}

// current returns a fresh survey, or the last one if the file system is slow.
func (c *claims) current() *claimScan {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil && time.Since(c.known.made) > surveyLife {
		c.next, c.patience = make(chan struct{}), time.Now().Add(surveyPatience)
		if !c.known.looked {
			c.patience = time.Now().Add(firstPatience)
		}
		go c.renew(c.known)
	}
	if next, left := c.next, time.Until(c.patience); next != nil && left > 0 {
		c.mu.Unlock()
		select {
		case <-next:
		case <-time.After(left):
		}
		c.mu.Lock()
	}
	return c.known
}

func (c *claims) renew(last *claimScan) {
	s := c.newScan(last.locate)
	s.made, s.looked = time.Now(), true
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.next)
	c.known, c.next = s, nil
}

// live returns the path that one in a snapshot stands for, and others as they are.
func (s *claimScan) live(p string) string {
	rest, _ := below(p, s.mount)
	rest, frozen := below(rest, honeyant.SnapshotDir)
	if !frozen {
		return p
	}
	_, rest, _ = strings.Cut(rest, "/")
	return join(s.mount, rest)
}

// tenant is one of the colony's sites among the others, for one request.
type tenant struct {
	*claimScan
	site spec.Claim
	top  string // its real path, outside any snapshot
}

// tenantOf returns nil for a site of this machine. pages tells static files from a drive that has
// the same directory.
func tenantOf(alias, top string, pages bool) (*tenant, error) {
	c := claimed.Load()
	if c == nil {
		return nil, nil
	}
	var site spec.Claim
	for _, one := range c.sites[alias] {
		fits := one.Use == spec.ForPHP || pages && one.Use == spec.ForPages || !pages && one.Use.HasLogins()
		if fits && (site.Dir == "" || one.Others) {
			site = one
		}
	}
	if site.Dir == "" {
		return nil, nil
	}
	s := c.current()
	t := &tenant{claimScan: s, site: site, top: s.live(top)}
	return t, t.checkTop(top)
}

// leavesOut reports whether p is the directory of somebody else. It is a drive if only the folders
// of anonymous may be served there.
func (t *tenant) leavesOut(p string) (out, drive bool) {
	if t == nil {
		return false, false
	}
	p = t.live(p)
	if within(t.top, p) {
		return false, false
	}
	for _, other := range t.at[p] {
		switch {
		case !t.site.LeavesOut(other.Use):
		case other.Use == spec.ForPHP && t.site.Use == spec.ForPHP && within(p, t.top) && other.owner == t.plotOf(t.site).owner:
		case t.site.Use.HasLogins() && within(p, t.top) && (other.Use == spec.ForPHP || other.Use == spec.ForJob):
			// It was removed or turned. Clients that mirror a drive would delete its files.
		case other.Use == spec.ForDrive:
			drive = true
		default:
			return true, false
		}
	}
	published := slices.ContainsFunc(t.at[p], func(other plot) bool { return other.Use == spec.ForOpenDrive })
	return false, drive && !published
}

// inDrive reports whether p lies in a drive that the site leaves out.
func (t *tenant) inDrive(p string) bool {
	if t == nil || !t.site.LeavesOut(spec.ForDrive) {
		return false
	}
	for ; !within(t.top, p); p = p[:max(strings.LastIndexByte(p, '/'), 1)] {
		if _, drive := t.leavesOut(p); drive {
			return true
		}
	}
	return false
}

// isOthers reports whether p is a service's, another site's or left out of a link, and so
// closed to every visitor.
func (r *rules) isOthers(p string) bool {
	if r.apart.hides(p) || path.Base(p) == serviceData && r.isServiceData(p) {
		return true
	}
	out, _ := r.tenant.leavesOut(p)
	return out
}

// isServiceData spares what the users of a drive have given that name.
func (r *rules) isServiceData(p string) bool {
	if t := r.tenant; t != nil {
		return !t.site.Use.HasLogins() || slices.ContainsFunc(t.at[t.live(path.Dir(p))], func(other plot) bool { return other.Use.IsService() })
	}
	return r.pages && within(r.secrets.unmount(p), volumePoint)
}
