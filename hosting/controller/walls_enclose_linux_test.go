package controller

import (
	"context"
	"encoding/json"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

const newUser = 70001

// gatewayRig plays the leader and one gateway, on which the site may fail under its own user.
type gatewayRig struct {
	store registry.Client
	fails bool
}

func (g gatewayRig) put(ctx context.Context, site spec.Site) error {
	text, _ := json.Marshal(site)
	return g.store.Put(ctx, site.Key(), text)
}

func (g gatewayRig) site(ctx context.Context) (site spec.Site, version uint64) {
	e, _ := g.store.Get(ctx, "sites/www.test")
	_ = json.Unmarshal(e.Value, &site)
	return site, e.Version
}

func (g gatewayRig) call(ctx context.Context, method string, params, result any) error {
	switch method {
	case "change.propose":
		return g.put(ctx, params.(Request).Sites[0])
	case "change.get":
		result.(*spec.Change).State = spec.Kept
	case "hosting.machines":
		site, version := g.site(ctx)
		r := spec.SiteReport{Name: site.Name, Version: version, Served: true, Probed: true}
		if g.fails && site.UID != 0 {
			r.Problem = &spec.Problem{Text: "it answers 500"}
		}
		report := spec.Report{Gateway: &spec.GatewayReport{Sites: []spec.SiteReport{r}}}
		*result.(*[]spec.Machine) = []spec.Machine{{ID: "n1", Up: true, Report: report}}
	default:
		return g.store.Call(ctx, method, params, result)
	}
	return nil
}

// changeUser kills the command at once, and the first member after some writes.
func changeUser(t *testing.T, fails bool, life int) {
	ctx, mount, g := t.Context(), t.TempDir(), gatewayRig{registrytest.New(), fails}
	must(t, os.Mkdir(mount+"/www", 0o755))
	must(t, os.WriteFile(mount+"/www/index.php", nil, 0o644))
	must(t, os.Chown(mount+"/www/index.php", 33, 33))
	site := spec.Site{Name: "www.test", PHP: "/www"}
	must(t, g.put(ctx, site))
	site.UID, site.Home = newUser, "/www"
	p, err := Enclose(ctx, g.call, "/www", newUser, Request{Sites: []spec.Site{site}})
	must(t, err)
	scripts := map[string]Script{EncloseKind: EncloseScript(os.Open)}
	command, stop := context.WithTimeout(ctx, time.Second)
	defer stop()
	client := &Client{Call: g.call, Mount: mount}
	if client.Perform(command, p, scripts[EncloseKind], nil) == nil {
		t.Fatal("it has ended without a member")
	}
	member, kill := context.WithCancel(ctx)
	defer kill()
	mortal := &Client{Mount: mount, Call: func(ctx context.Context, method string, params, result any) error {
		if method == "registry.put" {
			life--
		}
		if life < 0 {
			kill()
			return ctx.Err()
		}
		return g.call(ctx, method, params, result)
	}}
	_ = mortal.Resume(member, "/www", scripts) // it may die
	must(t, client.Resume(ctx, "/www", scripts))

	want := [3]uint32{newUser, newUser, WallMode}
	if fails {
		want = [3]uint32{0, 33, 0o755}
	}
	var top, page syscall.Stat_t
	must(t, syscall.Stat(mount+"/www", &top))
	must(t, syscall.Stat(mount+"/www/index.php", &page))
	site, _ = g.site(ctx)
	if got := [3]uint32{site.UID, page.Uid, top.Mode & 0o777}; got != want {
		t.Errorf("the site's user, the page's owner and the mode are %v, want %v", got, want)
	}
	if names, _ := os.ReadDir(mount); len(names) != 1 {
		t.Errorf("left: %v", names)
	}
}

func TestAChangeOfUserIsWholeOrUndoneWhoeverDies(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for life := range 12 {
		for _, fails := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) { changeUser(t, fails, life) })
		}
	}
}
