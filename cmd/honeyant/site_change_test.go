//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// playedGateways is a colony with a gateway that reports at once, one that never does, and one that
// is down. The first calls judge for each site, and refuses it if that says so.
func playedGateways(t *testing.T, judge func(r registry.Client, s storedSite) (refuse bool)) siteClient {
	r := registrytest.New()
	return siteClient{call: withLeader(t, func(ctx context.Context, method string, params, result any) error {
		if method != "hosting.machines" {
			return r.Call(ctx, method, params, result)
		}
		all, err := siteClient{call: r.Call}.list(ctx)
		g := &spec.GatewayReport{}
		for _, s := range all {
			report := spec.SiteReport{Name: s.Name, Version: s.entry.Version, Refused: judge(r, s)}
			if report.Refused {
				report.Problem = &spec.Problem{Text: "port 443 is taken"}
			}
			g.Sites = append(g.Sites, report)
		}
		allowed := spec.AllowedRoles{Sites: true}
		*result.(*[]spec.Machine) = []spec.Machine{
			{Name: "a", Up: true, Heard: true, Report: spec.Report{Allowed: allowed, Gateway: g}},
			{Name: "slow", Up: true, Report: spec.Report{Allowed: allowed}},
			{Name: "down", Report: spec.Report{Allowed: allowed, Gateway: &spec.GatewayReport{}}},
		}
		return err
	})}
}

func TestARefusedChangeIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		to := func(name, origin string) spec.Site {
			return spec.Site{Name: name, To: []string{"http://" + origin}}
		}
		b := playedGateways(t, func(r registry.Client, s storedSite) bool {
			if s.To[0] == "http://raced" {
				_ = r.Put(ctx, s.Key(), []byte(`{"name":"c.org","to":["http://theirs"]}`)) // the list below tells
			}
			return s.To[0] == "http://bad"
		})
		if _, err := b.add(ctx, controller.Request{Sites: []spec.Site{to("a.org", "old")}}, ownUserFlags{}); err != nil {
			t.Fatalf("a slow gateway is no refusal: %v", err)
		}
		_, err := b.add(ctx, controller.Request{Sites: []spec.Site{to("a.org", "bad"), to("b.org", "good"), to("c.org", "raced")}, Replace: true}, ownUserFlags{})
		if err == nil || !strings.Contains(err.Error(), "a.org cannot be served on a: port 443 is taken.") {
			t.Errorf("the refusal: %v", err)
		}
		all, _ := b.list(ctx)
		if len(all) != 2 || all[0].Flags() != "--to http://old" || all[1].Flags() != "--to http://theirs" {
			t.Errorf("the colony has %+v", all)
		}
		if _, late, err := b.remove(ctx, []string{"https://A.org/"}); err != nil || listed(late) != "slow and down" {
			t.Errorf("unconfirmed: %v, %v", late, err)
		}
	})
}

func TestEachNameIsASite(t *testing.T) {
	all, err := splitSites(spec.Site{Dav: "d", SFTP: "s", Admins: []string{"anna"}}, []string{"a.org", "A.org:443", "sftp", "b.org"})
	var got []string
	for _, s := range all {
		got = append(got, s.Name+" "+s.Flags())
	}
	if want := "a.org --dav d --admin anna, b.org --dav d --admin anna, sftp --sftp s"; err != nil || strings.Join(got, ", ") != want {
		t.Errorf("%q, %v", got, err)
	}
	for _, names := range [][]string{nil, {"sftp"}, {"a b"}} {
		if _, err := splitSites(spec.Site{Root: "r"}, names); err == nil {
			t.Errorf("%q is taken", names)
		}
	}
}

// withLeader adds the leader's methods for changes to a daemon.
func withLeader(t *testing.T, call daemonCall) daemonCall {
	leader := controller.NewCoordinator(controller.Options{Call: call, Log: slog.New(slog.DiscardHandler), Steady: controller.Steady})
	go leader.Run(t.Context())
	return func(ctx context.Context, method string, params, result any) error {
		run, found := leader.Methods()[method]
		if !found {
			return call(ctx, method, params, result)
		}
		raw, _ := json.Marshal(params)
		answer, err := run(ctx, raw)
		if err != nil || result == nil {
			return err
		}
		raw, _ = json.Marshal(answer)
		return json.Unmarshal(raw, result)
	}
}

func TestAnImportMergesNoUsersFilesUnasked(t *testing.T) {
	mount := t.TempDir()
	b := siteClient{call: withLeader(t, registrytest.New().Call), mounts: []string{mount}}
	drive := func(name, users string) addition {
		return addition{Site: spec.Site{Dav: mount}, Names: []string{name}, Users: users}
	}
	added := []addition{drive("a.test", "/etc/family"), drive("b.test", "/etc/firm"), drive("c.test", "/etc/family")}
	move := b.planMove(t.Context(), added, false)
	if strings.Join(move.names, " ") != "a.test c.test" || strings.Join(move.users, " ") != "/etc/family" || len(move.kept) != 1 {
		t.Errorf("%+v", move)
	}
	if again := b.planMove(t.Context(), added[1:2], false); len(again.sites) != 1 {
		t.Errorf("the second run: %+v", again)
	}
}

func TestAnImportTakesNoLoginAway(t *testing.T) {
	mount := t.TempDir()
	b := siteClient{call: withLeader(t, registrytest.New().Call), mounts: []string{mount}}
	const closed = `{"name":"a.test","root":"/","private":"hide","internal":true,"login":["anna"],"caddy":["respond /x 403"]}`
	if err := b.registry().Put(t.Context(), spec.SiteKey("a.test"), []byte(closed)); err != nil {
		t.Fatal(err)
	}
	own := addition{Site: spec.Site{Root: mount}, Names: []string{"a.test"}}
	move := b.planMove(t.Context(), []addition{own}, true)
	const lost = "would lose --internal --login anna --caddy 'respond /x 403'."
	if len(move.sites) > 0 || len(move.kept) != 1 || !strings.Contains(move.kept[0].Reason, lost) {
		t.Errorf("%+v", move)
	}
	own.Private, own.Internal = spec.HidePrivate, true
	own.Login, own.Caddy = []string{"otto"}, []string{"respond /x 403"}
	if move := b.planMove(t.Context(), []addition{own}, true); len(move.sites) != 1 {
		t.Errorf("with the same guards: %+v", move)
	}
}

func TestAnImportChecksItsSitesAgainstEachOther(t *testing.T) {
	mount := t.TempDir()
	b := siteClient{call: withLeader(t, registrytest.New().Call), mounts: []string{mount}}
	move := b.planMove(t.Context(), []addition{
		{Site: spec.Site{PHP: mount}, Names: []string{"php.test"}},
		{Site: spec.Site{Dav: mount}, Names: []string{"drive.test"}},
	}, false)
	if len(move.sites) != 1 || len(move.kept) != 1 || !strings.HasPrefix(move.kept[0].Reason, "the users of drive.test could put their own code") {
		t.Errorf("%+v", move)
	}
}

func TestTheDirectoryOfARemovedDriveIsPublishedOnlyOnPurpose(t *testing.T) {
	b := siteClient{mounts: []string{t.TempDir()}}
	dir := b.mounts[0] + "/files"
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := (spec.Claim{Dir: dir, Use: spec.ForDrive}).Mark(); err != nil {
		t.Skipf("the temporary directory takes no mark: %v", err)
	}
	site := spec.Site{Name: "a.org", Root: "/files"}
	if err := b.checkMarks([]spec.Site{site}, nil); err == nil || !strings.Contains(err.Error(), "--expose others") {
		t.Errorf("without the flag: %v", err)
	}
	site.Expose = []string{spec.ExposeOthers}
	if err := b.checkMarks([]spec.Site{site}, nil); err != nil {
		t.Error(err)
	}
}

func TestASiteIsChangedByEitherSpelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := playedGateways(t, func(registry.Client, storedSite) bool { return false })
		add := func(replace bool, origin string, names ...string) error {
			sites, err := splitSites(spec.Site{To: []string{origin}}, names)
			if err == nil {
				_, err = b.add(t.Context(), controller.Request{Sites: sites, Replace: replace}, ownUserFlags{})
			}
			return err
		}
		for _, names := range [][]string{{"bücher.org", "xn--bcher-kva.org"}, {"xn--bcher-kva.org", "bücher.org"}} {
			if err := add(false, "http://old", names...); err != nil {
				t.Fatal(err)
			}
			if err := add(false, "http://new", names[1]); err == nil || !strings.Contains(err.Error(), names[0]+" is there already") {
				t.Errorf("without --replace: %v", err)
			}
			err := add(true, "http://new", names[1])
			all, _ := b.list(t.Context())
			if err != nil || len(all) != 1 || all[0].entry.Key != "sites/"+names[0] || all[0].To[0] != "http://new" {
				t.Fatalf("%+v, %v", all, err)
			}
			removed, _, err := b.remove(t.Context(), names[1:])
			if err != nil || listed(removed) != names[0] {
				t.Fatalf("%q, %v", removed, err)
			}
		}
	})
}
