//go:build linux && !desk

package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
)

var (
	services = spec.AllowedRoles{Services: true}
	db       = Target{Path: "/db"}
	shop     = Target{App: "shop"}
)

// rig is a colony with a plain service, db. Machine 2 runs all services, and machine 1 asks.
type rig struct {
	*testing.T
	Client
	world    *memnet.World
	owner    atomic.Uint32
	consents []*spec.Reporter
	servers  []*Server
}

func newRig(t *testing.T, allowed ...spec.AllowedRoles) *rig {
	r := &rig{T: t, world: memnet.New()}
	r.owner.Store(2)
	store := registrytest.New()
	r.Colony = registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		switch method {
		case "service.owner":
			*result.(*honeyant.NodeID) = honeyant.NodeID(r.owner.Load())
		case "hosting.machines":
			all := result.(*[]spec.Machine)
			for i, c := range allowed { // as the leader has last heard
				*all = append(*all, spec.Machine{ID: fmt.Sprint("n", i+1), Name: fmt.Sprint("box", i+1), Up: true, Heard: true, Report: spec.Report{Allowed: c}})
			}
		default:
			return store.Call(ctx, method, params, result)
		}
		return nil
	}}
	for _, c := range allowed {
		r.addMachine(c)
	}
	r.Dial = r.servers[0].Dial
	r.put(spec.ServiceKey(db.Path), spec.Service{Path: db.Path, Command: []string{"server"}})
	return r
}

func (r *rig) addMachine(allowed spec.AllowedRoles) {
	id := honeyant.NodeID(len(r.servers) + 1)
	consent := spec.NewReporter()
	consent.SetAllowed(allowed)
	mount, err := filepath.EvalSymlinks(r.TempDir())
	r.must(err)
	r.must(os.MkdirAll(mount+db.Path, 0o755))
	r.must(os.MkdirAll(mount+spec.AppDir(shop.App), 0o755))
	network := r.world.Node(id, id.String())
	s := &Server{Host: Host{Self: id, Colony: r.Colony, Consent: consent.Allowed, Mount: func() string { return mount }},
		Network: network, Resolve: func(id honeyant.NodeID) (string, bool) { return id.String(), true }, Log: slog.New(slog.DiscardHandler)}
	var running sync.WaitGroup
	running.Go(func() { s.Run(r.Context()) })
	r.Cleanup(func() {
		running.Wait()
		network.Close()
	})
	r.until("the server", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.ctx != nil
	})
	r.consents = append(r.consents, consent)
	r.servers = append(r.servers, s)
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) put(key string, value any) {
	text, err := json.Marshal(value)
	r.must(err)
	r.must(r.Colony.Put(r.Context(), key, text))
}

// deploy stores an application, but no definition.
func (r *rig) deploy(uid uint32, env map[string]string) spec.Release {
	release := spec.ReleaseRecord{App: shop.App, Number: 1, Files: strings.Repeat("a", 64), Env: env}
	r.put(spec.AppKey(shop.App), spec.App{Name: shop.App, UID: uid})
	r.put(spec.ReleaseKey(shop.App, 1), release)
	return release.Named()
}

func (r *rig) until(what string, ready func() bool) {
	r.Helper()
	for began := time.Now(); !ready(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			r.Fatal("waited in vain for " + what)
		}
	}
}

// output may be read while it is written.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (r *rig) await(o *output, want string) {
	r.Helper()
	r.until(want, func() bool { return strings.Contains(o.String(), want) })
}
