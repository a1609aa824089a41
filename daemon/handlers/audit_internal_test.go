package handlers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/retention"
)

// inSource calls each with the directory's name and the groups of every match, outside tests.
func inSource(t *testing.T, glob, pattern string, each func(dir string, groups []string)) {
	files, _ := filepath.Glob(filepath.Join("../..", glob)) // the patterns are valid
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(source), -1) {
			each(filepath.Base(filepath.Dir(file)), match[1:])
		}
	}
}

// boundByDaemon returns the names of the methods that package daemon adds. It reads the source,
// since that package imports this one.
func boundByDaemon(t *testing.T) (names []string) {
	declared := map[string]string{}
	for _, glob := range []string{"*/endpoints.go", "*/*/endpoints.go"} {
		inSource(t, glob, `(\w+) +endpoint\.Method\[.*= "(.+)"`, func(dir string, groups []string) {
			declared[dir+"."+groups[0]] = groups[1]
		})
	}
	inSource(t, "daemon/*.go", `api\.Bind\(([\w.]+),`, func(_ string, groups []string) {
		name := cmp.Or(declared[groups[0]], declared["daemon."+groups[0]])
		if name == "" {
			t.Errorf("no endpoints.go declares %s", groups[0])
		}
		names = append(names, name)
	})
	return names
}

func TestEveryMethodIsClassifiedForTheAudit(t *testing.T) {
	f := &families{}
	f.relay = &relay{methods: f.leaderMethods()}
	names := slices.Collect(maps.Keys(f.localMethods()))
	names = append(names, boundByDaemon(t)...)
	if !slices.Contains(names, "export") {
		t.Error("the methods that package daemon adds were not found")
	}
	describers := new(auditor).describers()
	for _, name := range names {
		if (describers[name] != nil) == slices.Contains(quietMethods, name) {
			t.Errorf("%s must be in either describers or quietMethods (audit_methods.go)", name)
		}
	}
}

// auditorOf returns the auditor of n1, and its log.
func auditorOf(r *rig) (*auditor, *bytes.Buffer) {
	log := new(bytes.Buffer)
	colony := registrytest.New()
	return &auditor{self: 1, log: slog.New(slog.NewTextHandler(log, nil)), direct: r.direct, state: r, known: r.tracker.Map,
		registry: func() registry.Client { return colony }}, log
}

// takeRemovals empties the queue of alerts.
func (r *rig) takeRemovals() []alerts.SafeguardRemoval {
	list, err := alerts.ListRemovals(r.ctx, r.direct)
	r.ok(nil, errors.Join(err, alerts.ForgetRemovals(r.ctx, r.direct, list)))
	return list
}

func TestWhichCommandsAreLoggedAndWarnedOf(t *testing.T) {
	withRig(t, func(r *rig) {
		a, log := auditorOf(r)
		keep := func(days int) func() error {
			return func() error { return retention.Set(r.ctx, r.direct, days) }
		}
		fail := func(kind honeyant.Kind) func() error {
			return func() error { return honeyant.E("", kind, "SECRET", nil) }
		}
		put := func(name, value string) func() error {
			return func() error {
				_, err := r.direct.Do(r.ctx, &meta.PutSetting{Name: name, Value: []byte(value)})
				return err
			}
		}
		daily := func(keep string) func() error {
			return put("snapshot_schedules", `[{"every":"daily","keep":"`+keep+`"}]`)
		}
		ok := func() error { return nil }
		for n := 1; n <= 7; n++ {
			record, _ := json.Marshal(spec.ReleaseRecord{App: "shop", Number: n, Previous: n - 1, Restored: n == 3})
			r.ok(nil, a.registry().Put(r.ctx, spec.ReleaseKey("shop", n), record))
		}
		for n, kind := range map[int]spec.ReleaseKind{2: spec.DeployRelease, 7: spec.VariablesRelease} {
			record, _ := json.Marshal(spec.ReleaseRecord{App: "wiki", Number: n, Previous: n - 1, Cause: spec.ReleaseCause{Kind: kind}})
			r.ok(nil, a.registry().Put(r.ctx, spec.ReleaseKey("wiki", n), record))
		}
		r.ok(spec.UpdateApp(r.ctx, a.registry(), "wiki", func(app *spec.App) { app.Last, app.Worked = 7, 7 }))
		r.ok(spec.UpdateApp(r.ctx, a.registry(), "shop", func(app *spec.App) { app.Last, app.Worked = 7, 7 }))
		const bucket = `{"location":{"bucket":"b"},"credentials":{"secret_key":"SECRET"}}`
		for _, c := range []struct {
			method, params string
			run            func() error
			logged         string
			warns          bool
		}{
			{"snapshot.rm", `{"NAME":"a\nb"} and more`, ok, `removed the snapshot a\\nb`, true},
			{"snapshot.rm", `{"name":"a"}`, fail(honeyant.Unavailable), "perhaps removed", true},
			{"snapshot.rm", `{"name":"app.shop.4"}`, ok, "app.shop.4", false},
			{"snapshot.rm", `{"name":"app.shop.4.db"}`, ok, "app.shop.4.db", false},
			{"snapshot.rm", `{"name":"app.shop-staging.0"}`, ok, "app.shop-staging.0", false},
			{"snapshot.rm", `{"name":"app.shop.5"}`, ok, "app.shop.5", true},
			{"snapshot.rm", `{"name":"app.shop.3"}`, ok, "app.shop.3", true},
			{"snapshot.rm", `{"name":"app.shop.4.failed"}`, ok, "app.shop.4.failed", true},
			{"snapshot.rm", `{"name":"app.wiki.2"}`, ok, "app.wiki.2", true},
			{"snapshot.rm", `{"name":"app.blog.1"}`, ok, "app.blog.1", true},
			{"store.rm", `{"store":"s3://key:SECRET@b"}`, fail(honeyant.NotExist), "was refused", false},
			{"store.rm", `{"store":"archive"}`, ok, "archive", true},
			{"store.add", bucket, put("buckets", `[{"store":9,"secrets":"AAAA"}]`), "s3://b", false},
			{"store.add", bucket, put("buckets", `[{"store":9,"secrets":"BBBB"}]`), "s3://b", true},
			{"volume.link", bucket, ok, "linked", false},
			{"token.revoke", `{"token":"SECRET"}`, ok, "revoked", false},
			{"alerts.set", `{"set":["ntfy=https://example.org/SECRET"]}`, ok, "alerts", false},
			{"backup.keep", `{"days":30}`, keep(30), "keep 30", false},
			{"backup.keep", `{"days":8}`, keep(8), "keep 8", true},
			{"backup.make.start", `{}`, ok, "", false},
			{"backup.make.start", `{"accept_smaller":true}`, ok, "--accept-smaller", true},
			{"snapshot.plan", `{"keep":"7"}`, daily("7"), "keep=7", false},
			{"snapshot.plan", `{"keep":"2w"}`, daily("2w"), "keep=2w", false},
			{"snapshot.plan", `{"keep":"13"}`, daily("13"), "keep=13", true},
			{"snapshot.plan", `{"path":"d","remove":true}`, ok, "/d", true},
			{"trash.start", `{"command":"ls"}`, ok, "", false},
			{"trash.start", `{"command":"empty","path":"d"}`, ok, "trash of /d", true},
			{"worker.pause", `{"name":"balance"}`, ok, "balance", false},
			{"worker.pause", `{"name":"far"}`, ok, "far", true},
			{"worker.pace", `{"name":"far","percent":1}`, ok, "1%", true},
			{"node.label", `{"node":"n3","zone":"attic"}`, ok, "n3 (node3) to the zone attic", false},
			{"node.label", `{"node":"n3","zone":"Witness"}`, ok, "Witness", true},
			{"brand.new", `{"key":"SECRET"}`, ok, "ran brand.new", false},
		} {
			log.Reset()
			ctx, hangUp := context.WithCancel(withCaller(r.ctx, 2))
			method := func(context.Context, json.RawMessage) (any, error) {
				hangUp()
				return nil, c.run()
			}
			_, _ = a.watch(api.Methods{c.method: method}, nil)[c.method](ctx, json.RawMessage(c.params))
			got := log.String()
			if !strings.Contains(got, c.logged) || strings.Contains(got, "caller=n2") != (c.logged != "") || strings.Contains(got, "SECRET") {
				r.t.Errorf("%s %s logged: %s", c.method, c.params, got)
			}
			if queued := r.takeRemovals(); len(queued) > 0 != c.warns {
				r.t.Errorf("%s %s queued: %v", c.method, c.params, queued)
			}
		}
	})
}

func TestWhichPoliciesAreWeaker(t *testing.T) {
	withRig(t, func(r *rig) {
		for _, strong := range []honeyant.Policy{{Far: honeyant.FarPlace{Zone: "osaka"}}, {Bucket: 9}, {Copies: 3}} {
			if m := r.tracker.m; !weakerPolicy(m, strong, honeyant.Policy{}) || weakerPolicy(m, honeyant.Policy{}, strong) {
				r.t.Errorf("%+v is not stronger than the default", strong)
			}
		}
	})
}

func TestTheQueueOfRemovalsIsBoundedAndLosesNoCount(t *testing.T) {
	withRig(t, func(r *rig) {
		long := auditText(strings.Repeat("<", 5000)) // six bytes each in JSON
		for i := range 30 {
			r.ok(nil, alerts.AddRemoval(r.ctx, r.direct, fmt.Sprint(i), long))
		}
		told, err := alerts.ListRemovals(r.ctx, r.direct)
		if err != nil || len(told) != 21 || told[20].Count != 10 {
			r.t.Fatalf("%d groups, %v", len(told), err)
		}
		r.ok(nil, alerts.AddRemoval(r.ctx, r.direct, "3", "meanwhile"))
		r.ok(nil, alerts.ForgetRemovals(r.ctx, r.direct, told))
		if left := r.takeRemovals(); len(left) != 1 || left[0].Text != "meanwhile" || left[0].Count != 1 {
			r.t.Errorf("left: %v", left)
		}
	})
}
