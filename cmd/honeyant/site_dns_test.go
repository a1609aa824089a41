//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

func gatewayAt(name, address string) spec.Machine {
	g := &spec.GatewayReport{Addresses: []string{address}}
	return spec.Machine{Name: name, Up: true, Heard: true, Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true}, Gateway: g}}
}

func TestARefusedKeyReplacesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := registrytest.New()
		b := siteClient{call: withLeader(t, func(ctx context.Context, method string, params, result any) error {
			if method != "hosting.machines" {
				return store.Call(ctx, method, params, result)
			}
			p, version, err := spec.LoadDNSProvider(ctx, store)
			all := []spec.Machine{gatewayAt("a", "192.0.2.1"), gatewayAt("b", "192.0.2.2")}
			for i, refused := range []bool{true, p.Secret == "wrong"} { // a never reaches the provider
				all[i].Report.Gateway.DNS = &spec.DNSReport{Version: version, Asked: true, Refused: refused, Problem: &spec.Problem{Text: "no"}}
			}
			*result.(*[]spec.Machine) = all
			return err
		})}
		for _, step := range [][2]string{{"wrong", ""}, {"right", "right"}, {"wrong", "right"}, {"right", "right"}} {
			err := b.setProvider(t.Context(), spec.DNSProvider{Kind: spec.Cloudflare, Secret: step[0]})
			if p, _, _ := spec.LoadDNSProvider(t.Context(), store); p.Secret != step[1] || (err == nil) != (step[0] == "right") {
				t.Errorf("after a %s key the colony has %q: %v", step[0], p.Secret, err)
			}
		}
	})
}

func TestNoSiteGivesAwayADatabaseOrRunsUploads(t *testing.T) {
	store, mount := registrytest.New(), t.TempDir()
	b := siteClient{call: withLeader(t, store.Call), mounts: []string{mount}}
	for key, value := range map[string]any{
		spec.ServiceKey("/data/db"): spec.Service{Path: "/data/db", Recipe: "mariadb"}, spec.ServiceKey("/app"): spec.Service{Path: "/app"},
		spec.SiteKey("php.test"): spec.Site{Name: "php.test", PHP: "/www"}, spec.SiteKey("dav.test"): spec.Site{Name: "dav.test", Dav: "/files"},
	} {
		text, _ := json.Marshal(value)
		if err := store.Put(t.Context(), key, text); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmp.Or(os.Mkdir(mount+"/www", 0o755), os.Symlink("www", mount+"/link")); err != nil {
		t.Fatal(err)
	}
	for refused, sites := range map[bool][]spec.Site{
		true:  {{Dav: "/"}, {S3: "/data"}, {SFTP: "/app"}, {Root: "/"}, {Root: "/data/db/app"}, {Dav: "/www/uploads"}, {Dav: "/link"}, {PHP: "/files/a"}},
		false: {{Dav: "/www2"}, {Dav: "/files"}, {Dav: "/app/media"}, {PHP: "/app"}, {Root: "/files/public"}, {Follow: "/app:80"}, {Name: "php.test", Dav: "/www"}},
	} {
		for _, s := range sites {
			s.Name = cmp.Or(s.Name, "new.test")
			if s.SFTP != "" {
				s.Name = spec.SFTP
			}
			if err := b.changes().Check(t.Context(), controller.Request{Sites: []spec.Site{s}, Replace: true}); (err != nil) != refused {
				t.Errorf("%s: %v", s.Flags(), err)
			}
		}
	}
	for path, refused := range map[string]bool{"/files/db": true, "/www/db": true, "/db": false} {
		if err := b.changes().Check(t.Context(), controller.Request{Services: []spec.Service{{Path: path, Recipe: "redis"}}}); (err != nil) != refused {
			t.Errorf("a database in %s: %v", path, err)
		}
	}
}
