// This file follows the colony's sites in the registry, while the machine allows sites. If the
// colony does not answer, nothing changes. The last list is kept on disk for the next start.

package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// consentPace is how often the machine's consent is read.
	consentPace = 2 * time.Second
	// startPatience is how long a start waits for the colony before it uses the stored list.
	startPatience = 2 * time.Second
	// listDeadline bounds one reading of the colony's sites.
	listDeadline = 15 * time.Second
)

// siteList is what the colony wants served, and where this machine has mounted it.
type siteList struct {
	Mount    string           `json:"mount"`
	Entries  []registry.Entry `json:"sites"`
	Services []spec.Claim     `json:"services,omitempty"`
}

// storedSites is the file from which a gateway starts without the colony.
type storedSites struct {
	siteList
	Earlier []registry.Entry `json:"earlier,omitempty"` // served in place of refused ones
}

// follower keeps a gateway serving the colony's sites.
type follower struct {
	d        *Daemon
	daemon   door.Node
	registry registry.Client
	dir      string // for its files
	monitor  *monitor
	listed   atomic.Pointer[siteList]
	fetching sync.Mutex
	wake     chan struct{}

	// Guarded by Daemon.changing:
	parts    *parts             // nil without consent
	endParts context.CancelFunc // also ends the watch
	applied  *siteList          // nil if the sites must be looked at again
	wanted   []colonySite
	refused  map[string]rejectedSite // by key
	stored   []byte
	started  bool
	closed   []int // ports; see refuse
}

func newFollower(d *Daemon) *follower {
	daemon := door.NewNode(d.Colony)
	f := &follower{d: d, daemon: daemon, registry: registry.Client{Call: daemon.Call}, wake: make(chan struct{}, 1)}
	f.dir = filepath.Join(filepath.Dir(caddy.AppDataDir()), "colony")
	f.monitor = newMonitor(d.Colony, daemon)
	f.monitor.contact = newContact(f.registry, filepath.Join(f.dir, "has-other-gateways"))
	f.monitor.refuse = f.refuse
	f.listed.Store(&siteList{})
	d.gate.monitor = f.monitor
	access.Protect(f.dir)
	return f
}

func (f *follower) file() string { return filepath.Join(f.dir, "sites.json") }

// start loads the first configuration. Only a fault of the machine's own makes it fail.
func (f *follower) start(ctx context.Context) error {
	var earlier []colonySite
	if f.allowed() {
		stored := f.restore()
		f.listed.Store(&stored.siteList)
		earlier = f.resolve(siteList{Mount: stored.Mount, Entries: slices.Concat(stored.Entries, stored.Earlier)})
		_ = f.fetch(ctx, startPatience) // then the stored list counts
	}
	f.obey(ctx)
	own, err := f.d.Source.snapshot(f.parts != nil)
	if err != nil {
		return err
	}
	err = f.apply(ctx, own, earlier)
	f.started = true
	return err
}

// allowed takes a consent that cannot be read for unchanged. A removed machine closes its ports, so
// that browsers try the next address.
func (f *follower) allowed() bool {
	consent, err := spec.LoadAllowedRoles(f.d.Colony)
	if err != nil {
		return f.parts != nil
	}
	return consent.Sites && !config.WasRemoved(f.d.Colony)
}

// obey starts or ends all that needs the consent.
func (f *follower) obey(ctx context.Context) {
	switch allowed := f.allowed(); {
	case allowed && f.parts == nil:
		ctx, f.endParts = context.WithCancel(ctx)
		f.parts, f.applied = startParts(ctx, f), nil
		read := func(ctx context.Context) error { return f.fetch(ctx, listDeadline) }
		go f.registry.Follow(ctx, registry.Sites, read, nil)
		go f.registry.Follow(ctx, registry.Services, read, nil)
		go f.awaitMount(ctx)
	case !allowed && f.parts != nil:
		f.close()
		f.deleteCopy() // nothing keeps it current now, and the sites stay if the next load fails
		f.listed.Store(&siteList{})
		f.parts, f.applied = nil, nil
	}
	if f.parts == nil && keyring.HasCopy(f.dir) && f.denied() { // while it was off, or during an order
		f.deleteCopy()
	}
	f.monitor.parts.Store(f.parts)
}

func (f *follower) deleteCopy() {
	err := keyring.DeleteCopy(f.dir)
	if err != nil {
		f.d.Log.Error("the copy of the colony's users and keys was not deleted", "code", logcode.ColonyError, "error", err.Error())
	}
}

// denied is false while the node's directory is missing or cannot be read.
func (f *follower) denied() bool {
	_, missing := os.Stat(config.Layout(f.d.Colony).Identity())
	consent, err := spec.LoadAllowedRoles(f.d.Colony)
	return missing == nil && err == nil && !consent.Sites || config.WasRemoved(f.d.Colony)
}

// close ends the parts, so that other gateways need not wait for their locks.
func (f *follower) close() {
	if f.parts != nil {
		f.endParts()
		f.parts.close()
	}
}

// follow applies changes and reports, until stop is called.
func (f *follower) follow(whole context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(whole)
	var loops sync.WaitGroup
	loops.Go(func() { f.monitor.run(ctx) })
	loops.Go(func() { f.monitor.contact.run(ctx) })
	loops.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-f.wake:
				f.step(ctx, whole)
			case <-time.After(consentPace):
				f.step(ctx, whole)
			}
		}
	})
	return func() {
		cancel()
		loops.Wait()
	}
}

func (f *follower) step(ctx, whole context.Context) {
	f.d.changing.Lock()
	defer f.d.changing.Unlock()
	if f.d.Status().State != control.Serving {
		return
	}
	f.obey(whole)
	if f.applied == f.listed.Load() && !f.retryIsDue() {
		return
	}
	own := f.d.running.own
	if own.missing && len(f.d.running.sites) == 0 { // its options must hold for the first site
		now, err := f.d.Source.snapshot(true)
		if err == nil && !now.missing {
			own = now
		}
	}
	if err := f.apply(ctx, own, f.d.running.sites); err != nil && ctx.Err() == nil {
		f.d.Log.Error("the colony's sites were not changed", "code", logcode.ConfigRefused, "error", err.Error())
	}
}

// awaitMount asks until the colony is mounted, since the registry does not tell of that.
func (f *follower) awaitMount(ctx context.Context) {
	for wait.For(ctx, consentPace) == nil && f.listed.Load().Mount == "" {
		_ = f.fetch(ctx, listDeadline) // the next round tries again
	}
}

// fetch reads the colony's sites.
func (f *follower) fetch(ctx context.Context, limit time.Duration) error {
	f.fetching.Lock()
	defer f.fetching.Unlock()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	was := f.listed.Load()
	entries, err := f.registry.List(ctx, registry.Sites)
	if err != nil {
		return err
	}
	mounts, err := f.daemon.MountPoints(ctx)
	if err != nil {
		return err
	}
	services, err := spec.ServiceClaims(ctx, f.registry, was.Services)
	if err != nil {
		return err
	}
	now := &siteList{chooseMount(mounts, was.Mount), entries, services}
	same := func(a, b registry.Entry) bool {
		return a.Key == b.Key && a.Version == b.Version && bytes.Equal(a.Value, b.Value)
	}
	if now.Mount == was.Mount && slices.EqualFunc(now.Entries, was.Entries, same) && slices.Equal(services, was.Services) {
		return nil
	}
	awaitClosing(ctx, f.d.Colony, was.Entries, now.Entries)
	defer wait.Wake(f.wake)
	stored := f.listed.CompareAndSwap(was, now)
	if !stored {
		return errors.New("the machine's consent has changed meanwhile")
	}
	return nil
}

// chooseMount keeps the last mount point while it is configured, and while a daemon that has just
// started names none.
func chooseMount(all []string, last string) string {
	if len(all) == 0 || slices.Contains(all, last) {
		return last
	}
	return all[0]
}

func (f *follower) restore() (stored storedSites) {
	text, err := os.ReadFile(f.file())
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.d.Log.Warn("the stored sites cannot be read; waiting for the colony's", "code", logcode.ConfigRefused, "file", f.file(), "error", err.Error())
		return storedSites{}
	}
	f.stored = text
	return stored
}

// store keeps the list for the next start. A full disk must not stop a change.
func (f *follower) store(list *siteList, served []colonySite) {
	stored := storedSites{siteList: *list}
	for _, s := range served {
		if _, refused := f.refused[s.entry.Key]; refused {
			stored.Earlier = append(stored.Earlier, s.entry)
		}
	}
	text, err := json.Marshal(stored)
	if bytes.Equal(text, f.stored) || f.stored == nil && len(list.Entries) == 0 {
		return
	}
	if err = errors.Join(err, os.MkdirAll(f.dir, 0o700)); err == nil {
		err = config.WriteFile(f.file(), text, 0o600)
	}
	if err != nil {
		f.d.Log.Error("the colony's sites were not stored; a start without the colony would serve older ones", "code", logcode.ConfigRefused, "error", err.Error())
		return
	}
	f.stored = text
}
