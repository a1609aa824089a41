package deploy

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// asTarget returns the request for a target of a file that has shop and shop-staging.
func asTarget(target string, env map[string]string) source.Request {
	if target == "" {
		return source.Request{Name: "shop", Env: env, Settings: &source.Chosen{OtherApps: []string{"shop-staging"}}}
	}
	return source.Request{Name: "shop-staging", Env: env, Settings: &source.Chosen{Target: target, OtherApps: []string{"shop"}}}
}

const (
	plainProject = `compose.yaml={"services":{"db":{"image":"x"}}}`
	namedVolume  = `compose.yaml={"services":{"db":{"image":"x"}},"volumes":{"rows":{"name":"${ROWS:-shop_db}"}}}`
)

func TestATargetSharesNothingWithProduction(t *testing.T) {
	const db = `compose.yaml={"services":{"db":{"image":"x"`
	for rest, why := range map[string]string{
		`,"volumes":["./a:/a","/etc/ssl:/c:ro"]}}}`: "",
		`,"container_name":"db"}}}`:                 "the container name db",
		`,"volumes":["/srv/colony/rows:/a"]}}}`:     "the path /srv/colony/rows",
		`,"env_file":"/srv/colony/shop.env"}}}`:     "the path /srv/colony/shop.env",
		`,"ports":["5432:5432"]}}}`:                 "the port 5432",
		`}},"networks":{"back":{"external":true}}}`: "the network back",
		`}},"volumes":{"rows":{"name":"shop_db"}}}`: "the volume shop_db",
	} {
		r := newRig(t)
		r.deploy(db+rest, asTarget("", nil))
		if why == "" {
			r.deploy(db+rest, asTarget("staging", nil))
		} else {
			r.refuses(db+rest, asTarget("staging", nil), "shop-staging share with shop: "+why)
		}
	}
}

func TestATargetIsComparedWithProductionsOwnDotEnv(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.deploy(namedVolume+" .env=ROWS=live", asTarget("", nil))
		r.refuses(namedVolume, asTarget("staging", map[string]string{"ROWS": "live"}), "the volume live")
		r.deploy(namedVolume, asTarget("staging", nil))
	})
}

func TestProductionTakesNoNameThatStagingGotFirst(t *testing.T) {
	r := newRig(t)
	r.deploy(plainProject, asTarget("", nil))
	r.deploy(namedVolume, asTarget("staging", nil))
	r.refuses(namedVolume, asTarget("", nil), "shop share with shop-staging: the volume shop_db")
	r.deploy(namedVolume, asTarget("staging", map[string]string{"ROWS": "trial"}))
	r.deploy(namedVolume, asTarget("", nil))
}

func TestProductionKeepsWhatItSharesAlready(t *testing.T) {
	r := newRig(t)
	r.deploy(namedVolume, source.Request{Name: "shop"})
	r.deploy(namedVolume, source.Request{Name: "shop-staging"})
	r.deploy(namedVolume+" version=2", asTarget("", nil))
	r.refuses(namedVolume, asTarget("staging", nil), "the volume shop_db")
}

func TestProductionIsFoundWithoutANameInTheFile(t *testing.T) {
	const project = `compose.yaml={"services":{"web":{"image":"x","container_name":"web","ports":["8080:80"]}}}`
	r := newRig(t)
	r.deploy(project, source.Request{Sites: []string{"shop.test"}})
	for _, file := range []*source.Chosen{{Renamed: true}, {Target: "trial", OtherSites: map[string]string{"shop.test": ""}}} {
		r.refuses(project, source.Request{Name: "trial", Sites: []string{"trial.test"}, Port: 8081, Settings: file}, "the container name web")
	}
}

func TestATargetClaimsWhatItWritesThroughALink(t *testing.T) {
	a := &Application{Colony: &Colony{Mount: "/colony"}, App: spec.App{Name: "shop"}}
	a.offered = []manifest.Entry{{Path: "db", Target: "/mnt/db"}, {Path: "near", Target: "../media"}, {Path: "own", Target: "data"}}
	const project = `services: {a: {volumes: ["./db/main:/a", "./near:/b", "./own:/c", "./db2:/d", "./db/seeds:/e:ro"]}}`
	got := outsidePaths(a, &spec.ReleaseRecord{}, &source.Request{Compose: map[string][]byte{"compose.yaml": []byte(project)}})
	if want := []string{"the path /mnt/db/main", "the path /colony" + spec.AppDir("media")}; !slices.Equal(got, want) {
		t.Errorf("it claims %q, want %q", got, want)
	}
}
