// This file changes the provider's records, one gateway at a time, under a lock in the registry.
// Each record is noted there before it is made, and only noted ones are removed. A gateway's record
// goes only once another of its name and family leads to a working gateway.

package dnsrecords

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	lockKey = registry.Locks + "dns"
	// passDeadline bounds the work under the lock. What is left over goes first in the next pass.
	passDeadline = 15 * time.Second
	// lockLife is how long a lock must stand unchanged until another gateway takes it.
	lockLife       = passDeadline + 5*time.Second
	unlockDeadline = 5 * time.Second

	// How often records are read again that need no change. People edit zones too.
	auditPace = 5 * time.Minute
	notedPace = 30 * time.Second // if a person was asked to
	retryPace = 10 * time.Second // after an error

	slowestRetry = 80 * time.Second
)

// editor makes the records of one provider follow the verdicts. One goroutine uses it at a time.
type editor struct {
	registry registry.Client
	open     func() (provider, error)
	log      *slog.Logger

	names    map[string]*nameState
	checked  bool      // the provider has accepted the key
	keyError error     // or why not
	retry    time.Time // of that check
	orphans  time.Time // when the names of removed sites are next listed

	lockSeen  uint64 // the version of another gateway's lock
	lockSince time.Time
}

// nameState is the last pass over a name.
type nameState struct {
	verdict string // that it has applied
	due     time.Time
	pause   time.Duration // after an error
	shown   spec.DNSName
	err     error
}

// pass does what is due. An error is the colony's, and the next pass tries again.
func (e *editor) pass(ctx context.Context, verdicts map[string]recordPlan) error {
	ctx, cancel := context.WithTimeout(ctx, passDeadline)
	defer cancel()
	if err := e.listOrphans(ctx, verdicts); err != nil {
		return err
	}
	due := e.dueNames(verdicts)
	if time.Now().Before(e.retry) || e.checked && len(due) == 0 {
		return nil
	}
	p, err := e.open()
	if err == nil && !e.checked {
		err = p.check(ctx, due...)
	}
	e.checked, e.keyError = err == nil, err
	if err != nil {
		e.retry = time.Now().Add(retryPace)
		return nil
	}
	unlock, err := e.lock(ctx)
	if unlock == nil {
		return err
	}
	defer unlock()
	for i, name := range due {
		v, served := verdicts[name]
		state := &nameState{verdict: fmt.Sprint(v), due: time.Now().Add(auditPace)}
		state.shown, state.err = e.edit(ctx, p, name, v)
		switch {
		case state.err != nil && ctx.Err() != nil && i > 0:
			return nil
		case state.err != nil:
			state.pause = min(max(retryPace, 2*e.names[name].pause), slowestRetry)
			state.due = time.Now().Add(state.pause)
		case state.shown.Note != nil && served:
			state.due = time.Now().Add(notedPace)
		}
		e.names[name] = state
	}
	return nil
}

// listOrphans keeps names without a site only while the colony has records of them.
func (e *editor) listOrphans(ctx context.Context, verdicts map[string]recordPlan) error {
	gone := false
	for name, state := range e.names {
		_, served := verdicts[name]
		gone = gone || !served && state.verdict != fmt.Sprint(recordPlan{})
	}
	if !gone && time.Now().Before(e.orphans) {
		return nil
	}
	entries, err := e.registry.List(ctx, spec.DNSMadePrefix)
	if err != nil {
		return err
	}
	maps.DeleteFunc(e.names, func(name string, _ *nameState) bool {
		_, served := verdicts[name]
		return !served
	})
	for _, entry := range entries {
		name := strings.TrimPrefix(entry.Key, spec.DNSMadePrefix)
		if _, served := verdicts[name]; !served {
			e.names[name] = &nameState{verdict: fmt.Sprint(recordPlan{})}
		}
	}
	e.orphans = time.Now().Add(auditPace)
	return nil
}

// dueNames puts changes before audits, and those that have waited longest first.
func (e *editor) dueNames(verdicts map[string]recordPlan) (due []string) {
	for name, v := range verdicts {
		if e.names[name] == nil {
			e.names[name] = &nameState{}
		}
		if state := e.names[name]; state.verdict != fmt.Sprint(v) {
			state.due = time.Time{}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(e.names)) {
		if !time.Now().Before(e.names[name].due) {
			due = append(due, name)
		}
	}
	slices.SortStableFunc(due, func(a, b string) int { return e.names[a].due.Compare(e.names[b].due) })
	return due
}

// lock returns nil while another gateway has the lock. It goes by this machine's clock alone.
func (e *editor) lock(ctx context.Context) (unlock func(), _ error) {
	held, err := e.registry.Get(ctx, lockKey)
	if err != nil {
		return nil, err
	}
	if held.Version != e.lockSeen {
		e.lockSeen, e.lockSince = held.Version, time.Now()
	}
	if held.Version != 0 && time.Since(e.lockSince) < lockLife {
		return nil, nil
	}
	mine := rand.Text()
	err = e.registry.Swap(ctx, lockKey, held.Version, []byte(mine))
	if errors.Is(err, honeyant.Conflict) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockDeadline)
		defer cancel()
		_ = e.registry.Update(ctx, lockKey, func(now []byte) ([]byte, error) { // or it expires
			if string(now) == mine {
				return nil, nil
			}
			return now, nil
		})
	}, nil
}

// edit applies a verdict to one name. The zero verdict changes no record.
func (e *editor) edit(ctx context.Context, p provider, name string, v recordPlan) (shown spec.DNSName, err error) {
	shown.Name, shown.Unused = name, len(v.gateways) == 0
	made, err := e.made(ctx, name)
	if err != nil {
		return shown, err
	}
	l, err := p.lookup(ctx, name)
	if err != nil {
		return shown, err
	}
	if l.zone == "" { // the zone may come back, with the records that the colony has made
		shown.Addresses, shown.Note = texts(nil), noteOn(name, v, l, nil)
		return shown, nil
	}
	made = among(made, l.addresses)
	foreign := except(l.addresses, made)
	add, remove := plan(v, l, made)
	if err := e.noteMade(ctx, name, slices.Concat(made, add)); err != nil {
		return shown, err
	}
	shown.Note = noteOn(name, v, l, foreign)
	// What needs no new record goes first. That also makes room in a full zone.
	first := needless(v, l.addresses, remove)
	c := change{e.log, p, name, l}
	removal := c.remove(ctx, first)
	err = c.add(ctx, add)
	if err == nil {
		err = c.remove(ctx, except(remove, first))
	}
	shown.Addresses = texts(c.addresses)
	if err := cmp.Or(removal, err); err != nil {
		e.disown(ctx, name, slices.Concat(made, add))
		return shown, err
	}
	return shown, e.noteMade(ctx, name, except(slices.Concat(made, add), remove))
}

// change edits the records of a name, and keeps its listing current.
type change struct {
	log      *slog.Logger
	provider provider
	name     string
	listing
}

func (c *change) records(ips []netip.Addr) (all []libdns.Record) {
	for _, ip := range ips {
		all = append(all, libdns.Address{Name: libdns.RelativeName(c.name, c.zone), TTL: c.provider.ttl(), IP: ip})
	}
	return all
}

func (c *change) add(ctx context.Context, ips []netip.Addr) error {
	if len(ips) == 0 {
		return nil
	}
	_, err := c.provider.AppendRecords(ctx, c.zone, c.records(ips))
	if err == nil {
		c.addresses = slices.Concat(c.addresses, ips)
		c.log.Info("added to DNS", "name", c.name, "addresses", texts(ips))
	}
	return err
}

func (c *change) remove(ctx context.Context, ips []netip.Addr) error {
	if len(ips) == 0 {
		return nil
	}
	_, err := c.provider.DeleteRecords(ctx, c.zone, c.records(ips))
	if err == nil {
		c.addresses = except(c.addresses, ips)
		c.log.Warn("removed from DNS", "name", c.name, "addresses", texts(ips))
	}
	return err
}

// plan returns the records to make, and those that can be removed after that.
func plan(v recordPlan, l listing, made []netip.Addr) (add, remove []netip.Addr) {
	if l.alias || pointsElsewhere(v, l, made) || len(v.best) == 0 {
		return nil, nil
	}
	add = v.add
	if len(among(l.addresses, v.best)) == 0 { // visitors have nothing better to wait for
		add = v.best
	}
	private := func(ip netip.Addr) bool { return !spec.IsPublic(ip) }
	if slices.ContainsFunc(v.gateways, spec.IsPublic) && !slices.ContainsFunc(l.addresses, private) {
		add = slices.DeleteFunc(slices.Clone(add), private) // a public name's visitors cannot reach them
	}
	return except(add, l.addresses), needless(v, slices.Concat(l.addresses, add), except(made, v.keep))
}

// needless returns those of the unwanted addresses that a listed one replaces. Many visitors have
// only one family. But an address that has left the colony may soon be a stranger's.
func needless(v recordPlan, listed, unwanted []netip.Addr) (all []netip.Addr) {
	best := among(listed, v.best)
	for _, ip := range unwanted {
		replaced := slices.ContainsFunc(except(best, v.erring), func(other netip.Addr) bool { return other.Is4() == ip.Is4() })
		if replaced || len(best) > 0 && !slices.Contains(v.gateways, ip) {
			all = append(all, ip)
		}
	}
	return all
}

// pointsElsewhere is true of a site that has yet to move, or stands behind another proxy. More
// records would split its visitors.
func pointsElsewhere(v recordPlan, l listing, made []netip.Addr) bool {
	return len(l.addresses) > 0 && len(made) == 0 && len(among(l.addresses, v.gateways)) == 0
}

func noteOn(name string, v recordPlan, l listing, foreign []netip.Addr) *spec.Problem {
	list := strings.Join(texts(foreign), ", ")
	switch {
	case len(v.gateways) == 0 && len(foreign) < len(l.addresses):
		return &spec.Problem{Text: name + " has no site any more, but still the records that the colony made.", Do: "Delete them at your provider."}
	case len(v.gateways) == 0:
	case l.zone == "":
		return &spec.Problem{Text: name + " is in none of the provider's zones.", Do: "Make its records by hand, or give the key access to its zone."}
	case l.alias:
		return &spec.Problem{Text: name + " is an alias (CNAME), so the colony leaves it alone.", Do: "Nothing, if it leads to another of the colony's sites. Otherwise delete it."}
	case len(foreign) == len(l.addresses) && pointsElsewhere(v, l, nil):
		return &spec.Problem{Text: name + " points elsewhere, to " + list + ", so the colony leaves it alone.", Do: "Delete those records. The colony then makes its own."}
	case len(foreign) > 0:
		return &spec.Problem{Text: "The colony has not made the records of " + name + " for " + list + ", so they stay when a machine fails.", Do: "Delete them one by one. The colony makes those of its gateways again."}
	case len(v.best) == 0 && len(l.addresses) == 0 && len(v.keep) == 0:
		return &spec.Problem{Text: "No gateway of " + name + " answers the others at its address.", Do: "Open the site's port in their firewalls."}
	}
	return nil
}

func (e *editor) made(ctx context.Context, name string) (made []netip.Addr, _ error) {
	entry, err := e.registry.Get(ctx, spec.DNSMadePrefix+name)
	if json.Unmarshal(entry.Value, &made) != nil {
		made = nil // in doubt a record is somebody else's
	}
	return made, err
}

func (e *editor) noteMade(ctx context.Context, name string, made []netip.Addr) error {
	return e.registry.Update(ctx, spec.DNSMadePrefix+name, func([]byte) ([]byte, error) {
		if len(made) == 0 {
			return nil, nil
		}
		return json.Marshal(texts(made))
	})
}

// disown forgets the records that a failed change has not made: a person may now make them by hand.
func (e *editor) disown(ctx context.Context, name string, made []netip.Addr) {
	p, err := e.open()
	if err != nil {
		return
	}
	if l, err := p.lookup(ctx, name); err == nil && l.zone != "" {
		_ = e.noteMade(ctx, name, among(made, l.addresses)) // the caller has an error to tell
	}
}

func among(ips, set []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return !slices.Contains(set, ip) })
}

func except(ips, set []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return slices.Contains(set, ip) })
}

func texts(ips []netip.Addr) []string {
	all := []string{}
	for _, ip := range slices.SortedFunc(slices.Values(ips), netip.Addr.Compare) {
		all = append(all, ip.String())
	}
	return all
}

// report returns the editor's part of the gateway's report.
func (e *editor) report(p spec.DNSProvider) (r spec.DNSReport) {
	r.Asked, r.Refused = e.checked || e.keyError != nil, e.keyError != nil
	err := e.keyError
	for _, name := range slices.Sorted(maps.Keys(e.names)) {
		state := e.names[name]
		if err == nil && state.err != nil {
			err = fmt.Errorf("%s: %w", name, state.err)
		}
		if state.shown.Addresses != nil {
			r.Names = append(r.Names, state.shown)
		}
	}
	if err != nil {
		text := err.Error()
		if p.Secret != "" {
			text = strings.ReplaceAll(text, p.Secret, "(the key)") // a provider may repeat it
		}
		r.Problem = &spec.Problem{Text: fmt.Sprintf("%.300s", text), Do: "Check the key and its rights, and give it again: honeyant site dns " + p.Kind + " --help"}
		if e.keyError == nil {
			r.Problem.Do = "If the zone is full, make room. Otherwise: " + r.Problem.Do
		}
	}
	return r
}
