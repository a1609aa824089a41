package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

const (
	livePassword, stagingPassword = "LIVEPASSWORD", "OWN2PASSWORD"
	liveKey                       = "sk_live_0123456789"
)

// copyRig also plays the database's server, and restores from the live directory.
type copyRig struct {
	*rig
	filled  []string
	failure error // of Fill
}

func newCopyRig(t *testing.T) *copyRig { return copying(newRig(t)) }

func copying(base *rig) *copyRig {
	r := &copyRig{rig: base}
	r.Level = feature.Copies
	r.Call = func(ctx context.Context, method string, params, result any) error {
		switch w := params.(type) {
		case snapshot.Wanted:
			r.ok(exec.Command("cp", "-a", w.Path, w.To).Run())
			return nil
		case snapshot.Request:
			w.Path = r.Mount + "/db"
			params = w
		}
		return r.answer(ctx, method, params, result)
	}
	return r
}

func (r *copyRig) giveDatabase(app, name, password string) *spec.AppDatabase {
	db := &spec.AppDatabase{Recipe: "postgres", Server: "/db", Address: "127.0.0.7:5432", Name: name, Password: password}
	_, err := spec.UpdateApp(r.Context(), r.store, app, func(a *spec.App) { a.Database = db })
	r.ok(err)
	return db
}

func (r *copyRig) EnsureBeside(_ context.Context, app string, _ *spec.AppDatabase) (*spec.AppDatabase, error) {
	return r.giveDatabase(app, "app_staging_2", stagingPassword), nil
}

func (r *copyRig) Fill(_ context.Context, db, from *spec.AppDatabase, snapshot string) error {
	r.filled = append(r.filled, from.Name+" to "+db.Name+" from "+snapshot)
	return r.failure
}

func (r *copyRig) Drop(_ context.Context, db *spec.AppDatabase, _ func() error) error {
	r.events = append(r.events, "drop "+db.Name)
	return nil
}

// copy leaves what a killed command would, if it fails.
func (r *copyRig) copy(order CopyOrder) (*spec.ReleaseRecord, error) {
	order.From, order.Name, r.said = "shop", cmp.Or(order.Name, "staging"), ""
	if order.Sites == nil {
		order.Sites = []string{"staging.test"}
	}
	c, err := r.BeginCopy(r.Context(), order, r)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r.said += strings.Join(c.Notices, "\n")
	if err := c.Fill(r.Context()); err != nil {
		return nil, err
	}
	r.said += strings.Join(c.Notices, "\n")
	_, err = c.Try(r.Context(), c.Next, controller.Request{})
	return c.Next, errors.Join(err, c.Finish(r.Context()))
}

func (r *copyRig) copies(order CopyOrder) *spec.ReleaseRecord {
	r.Helper()
	next, err := r.copy(order)
	r.ok(err)
	return next
}

func (r *copyRig) refusesCopy(order CopyOrder, why string) {
	r.Helper()
	if _, err := r.copy(order); err == nil || !strings.Contains(err.Error(), why) {
		r.Errorf("want a refusal for %q: %v", why, err)
	}
}

// staged takes pairs as runs does. An empty text stands for a missing file.
func (r *copyRig) staged(files string) {
	r.Helper()
	for pair := range strings.FieldsSeq(files) {
		name, want, _ := strings.Cut(pair, "=")
		if text, _ := os.ReadFile(r.Mount + "/apps/staging/" + name); string(text) != want {
			r.Errorf("%s has %q, want %q", name, text, want)
		}
	}
}

// leaks searches all of the copy's files and records.
func (r *copyRig) leaks(secret string) (where string) {
	out, _ := exec.Command("grep", "-rlF", secret, r.Mount+spec.AppDir("staging"), r.Mount+spec.StoreDir("staging")).Output()
	for _, prefix := range []string{registry.Apps, registry.Releases, registry.DotEnvs, registry.Jobs} {
		all, err := r.store.List(r.Context(), prefix+"staging")
		r.ok(err)
		for _, e := range all {
			if strings.Contains(string(e.Value), secret) {
				where += e.Key + "\n"
			}
		}
	}
	return where + string(out)
}

const blog = "index.php=1 .gitignore=wp-config.php;*.key;.env wp-config.php=define('DB_PASSWORD','" + livePassword + "') api.key=private .env=MAIL_PASSWORD=mail-0123456789"

func (r *copyRig) deployBlog() {
	r.deploy(blog, source.Request{PHP: true, Sites: []string{"shop.test"}, Options: spec.SiteOptions{Login: []string{"anna"}}, Named: spec.Named{"login"},
		Include: []string{"/wp-config.php", "/api.key"}, KeepDotEnv: new(true), Data: []string{"uploads"}, Workers: map[string]string{"mail": "php mail"},
		Env: map[string]string{"STRIPE_KEY": liveKey, "DB_DATABASE": "app_shop_1"}})
	r.giveDatabase("shop", "app_shop_1", livePassword)
	r.write(r.Mount+"/apps/shop", "uploads/2027/a.txt=kept cache.php="+liveKey+",app_shop_1,mail-0123456789 local-config.php=$password='other' .service/images/one="+liveKey)
	r.ok(os.Symlink(r.Mount+"/apps/shop/uploads", r.Mount+"/apps/shop/media"))
	r.ok(spec.AddJob(r.Context(), r.registry(), spec.Job{JobID: spec.JobID{App: "shop", Name: "bill"}, Schedule: "@daily", Command: []string{"bill", liveKey}}))
}

func TestACopyHasTheDataButNoSecret(t *testing.T) {
	r := newCopyRig(t)
	r.deployBlog()
	next := r.copies(CopyOrder{WithData: true, Env: map[string]string{"STRIPE_KEY": "sk_test_1"}})
	for _, secret := range []string{livePassword, liveKey, "mail-0123456789", "'other'", "app_shop_1"} {
		if where := r.leaks(secret); where != "" {
			t.Errorf("%s is in:\n%s", secret, where)
		}
	}
	r.staged("uploads/2027/a.txt=kept wp-config.php=define('DB_PASSWORD','" + stagingPassword + "') cache.php=sk_test_1,app_staging_2, api.key= .env=")
	r.says("lacks these variables of shop: MAIL_PASSWORD.", "cache.php and wp-config.php", "removed from local-config.php", "secrets of shop: api.key")
	r.runs(1, "wp-config.php=define('DB_PASSWORD','"+livePassword+"') api.key=private")
	if target, _ := os.Readlink(r.Mount + "/apps/staging/media"); target != r.Mount+"/apps/staging/uploads" {
		t.Errorf("a link leads to %q", target)
	}
	own, _ := os.Lstat(r.Mount + "/apps/staging/uploads/2027/a.txt")
	theirs, _ := os.Lstat(r.Mount + "/apps/shop")
	if uid := spec.OwnerOf(own); uid == 0 || uid == spec.OwnerOf(theirs) {
		t.Errorf("the copy's files belong to %d", uid)
	}
	if got := strings.Join(r.filled, ";"); got != "app_shop_1 to app_staging_2 from app.staging.0" || len(r.snapshots) > 0 {
		t.Errorf("%s, leaving %v", got, r.snapshots)
	}
	if s := next.Spec; next.Env["DB_DATABASE"] != "app_staging_2" || len(s.Sites) != 1 || len(s.Options.Login) != 1 {
		t.Errorf("the copy has %+v", next)
	}
	r.refuses(blog, source.Request{Name: "staging"}, "--changed keep")
	r.refuses(blog, source.Request{Name: "staging", Include: []string{"/wp-config.php", "/api.key"}}, "password of the database of shop")
}

func TestACopyGetsSecretsOnRequestButNeverTheDatabase(t *testing.T) {
	r := newCopyRig(t)
	r.deployBlog()
	next := r.copies(CopyOrder{WithSecrets: true})
	if next.Env["STRIPE_KEY"] != liveKey || r.leaks("mail-0123456789") == "" || r.leaks(livePassword) != "" || len(r.filled) > 0 {
		t.Errorf("the copy has %v, and the password in %q", next.Env, r.leaks(livePassword))
	}
	r.staged("api.key=private uploads/2027/a.txt= cache.php=")
	_, err := os.Stat(r.Mount + "/apps/staging/uploads/2027")
	r.ok(err)
	r.says("!lacks these", "has the secrets of shop")
}

func TestTheJobsOfACopyAreOffUntilTheyAreStarted(t *testing.T) {
	r := newCopyRig(t)
	const files = "Procfile=web:/bin/web;mail:/bin/mail"
	r.deploy(files, source.Request{Sites: []string{"shop.test"}, OpenPort: new(true)})
	r.ok(spec.AddJob(t.Context(), r.registry(), spec.Job{JobID: spec.JobID{App: "shop", Name: "bill"}, Schedule: "@daily", Command: []string{"bill"}}))
	want := func(app string, workers int, off bool) {
		t.Helper()
		live, err := spec.CurrentRelease(t.Context(), r.store, app)
		jobs, unlisted := spec.ListJobs(t.Context(), r.registry(), app)
		if err != nil || unlisted != nil || len(live.Workers()) != workers || jobs[0].Off != off || jobs[0].Next.IsZero() != off {
			t.Errorf("%s has %v and %+v: %v", app, live.Workers(), jobs, errors.Join(err, unlisted))
		}
	}
	if s := r.copies(CopyOrder{}).Spec; s.Port == r.live().Service.Port || s.PortAccess != spec.PortClosed {
		t.Errorf("the copy has %+v", s)
	}
	want("staging", 0, true)
	r.deploy(files+";sms:/bin/sms", source.Request{Name: "staging"})
	r.says("honeyant app job start staging")
	want("staging", 0, true)
	a, err := r.Open(t.Context(), "staging")
	r.ok(err)
	defer a.Close()
	_, err = SwitchJobs(t.Context(), a, false)
	r.ok(err)
	want("staging", 2, false)
	want("shop", 1, false)
}

func TestACopyTakesOnlyAFreeNameOrThatOfAnUnfinishedCopy(t *testing.T) { synctest.Test(t, takesNames) }

func takesNames(t *testing.T) {
	r := newCopyRig(t)
	r.deployBlog()
	r.refusesCopy(CopyOrder{Name: "shop"}, "has an application shop already")
	r.refusesCopy(CopyOrder{Name: "../shop"}, "cannot name the copy")
	r.refusesCopy(CopyOrder{Sites: []string{"shop.test"}}, "is a site of shop")
	r.refusesCopy(CopyOrder{Sites: []string{}}, "name the copy's site")
	if left, _ := filepath.Glob(r.Mount + "/apps/*/staging*"); len(left) > 0 {
		t.Errorf("refusals have left %v", left)
	}
	r.failure = errors.New("cut off")
	r.refusesCopy(CopyOrder{WithData: true}, "cut off")
	r.failure = nil
	r.copies(CopyOrder{})
	r.says("Removing the unfinished copy")
	r.staged("index.php=1 uploads/2027/a.txt=")
	if events := strings.Join(r.events, ","); !strings.Contains(events, "drop app_staging_2") || strings.Contains(events, "drop app_shop") || len(r.snapshots) > 0 {
		t.Errorf("%s, leaving %v", events, r.snapshots)
	}
	r.refusesCopy(CopyOrder{}, "has an application staging already")
	r.refusesCopy(CopyOrder{}, "honeyant app rm staging --purge")
	_, err := r.BeginCopy(t.Context(), CopyOrder{From: "staging", Name: "shop"}, r)
	if err == nil || strings.Contains(err.Error(), "purge") || !strings.Contains(err.Error(), "honeyant deploy DIR --name shop") {
		t.Errorf("a copy onto the original: %v", err)
	}
	r.runs(1, "index.php=1 uploads/2027/a.txt=kept")
}

func TestACopyOfAProjectSharesNothingWithIt(t *testing.T) {
	const web = `compose.yaml={"services":{"web":{"image":"x","ports":["8080:80"]`
	for rest, why := range map[string]string{
		`,"volumes":["./a:/a","/b","/etc/ssl:/c:ro","/etc/localtime:/d"]}}}`: "",
		`,"container_name":"web"}}}`:                                         "the container name web",
		`,"volumes":["/srv/colony/media:/a"]}}}`:                             "the path /srv/colony/media",
		`},"db":{"image":"y","ports":["5432:5432"]}}}`:                       "the port 5432",
		`}},"networks":{"back":{"external":true}}}`:                          "the network back",
		`}},"volumes":{"rows":{"name":"${ROWS:-shop_db}"}}}`:                 "the volume shop_db",
	} {
		r := newCopyRig(t)
		r.deploy(web+rest, source.Request{Sites: []string{"shop.test"}})
		if why != "" {
			r.refusesCopy(CopyOrder{}, why)
		} else if port := r.copies(CopyOrder{}).Spec.Port; port == 8080 || port == 0 {
			t.Errorf("the copy has the port %d", port)
		}
	}
}

func TestACopyOfAProjectReachesNoPathOfTheOriginal(t *testing.T) {
	const web = `compose.yaml={"services":{"web":{"image":"x","ports":["8080:80"],`
	for _, c := range []struct {
		rest, shared string
		isSecret     bool
	}{
		{`"volumes":["./media/new:/a"]}}}`, "/media/new", false},
		{`"volumes":["../shared:/a"]}}}`, "/apps/shared", false},
		{`"volumes":[{"type":"bind","source":"~/rows","target":"/a"}]}}}`, "~/rows", false},
		{`"volumes":["../shop/keys:/a:ro"]}}}`, "/apps/shop/keys", true},
		{`"env_file":"/etc/shop.env"}}}`, "/etc/shop.env", true},
		{`"secrets":["key"]}},"secrets":{"key":{"file":"/etc/shop.key"}}}`, "/etc/shop.key", true},
		{`"env_file":".env","volumes":["./media:/a:ro","./inner:/b","rows:/c"]}}}`, "", false},
	} {
		r := newCopyRig(t)
		r.deploy(web+c.rest, source.Request{Sites: []string{"shop.test"}})
		r.write(r.Mount, "media/a=1 apps/shop/uploads/a=1")
		r.ok(os.Symlink(r.Mount+"/media", r.Mount+"/apps/shop/media"))
		r.ok(os.Symlink(r.Mount+"/apps/shop/uploads", r.Mount+"/apps/shop/inner"))
		if c.shared != "" {
			r.refusesCopy(CopyOrder{WithData: true, WithSecrets: !c.isSecret}, c.shared+". Remove")
		}
		if c.shared == "" || c.isSecret {
			r.copies(CopyOrder{WithData: true, WithSecrets: c.isSecret})
		}
	}
}

func TestACopyGetsNoSecretFromTheSettingsOfTheOriginal(t *testing.T) {
	r := newCopyRig(t)
	const files = "app.js=1 .gitignore=.env;*.key api.key=" + liveKey + " .env=KEY=" + liveKey
	flags := source.Request{Name: "shop", Sites: []string{"shop.test"}, Command: []string{"node"}, Workers: map[string]string{"mail": "mail"},
		KeepDotEnv: new(true), OpenPort: new(true), Include: []string{"/api.key"}}
	r.deploy(files, flags)
	r.copies(CopyOrder{})
	flags.Name, flags.Changed = "staging", source.Keep
	byName := fromFile(r.rig, "{site: shop.test, dotenv: true, open-port: true, include: /api.key}", flags)
	byName.Settings.Typed = spec.Named{"name", "changed"}
	byTarget := source.Request{Name: "staging", Sites: []string{"staging.test"}, Command: flags.Command, Workers: flags.Workers, Settings: &source.Chosen{Target: "staging"}}
	for i, request := range []source.Request{byName, byTarget} {
		next := r.deploy(fmt.Sprint(files, " new.js=", i), request).Release
		if s := next.Spec; strings.Join(s.Sites, ",") != "staging.test" || s.PortAccess != spec.PortClosed || len(next.Workers()) > 0 {
			t.Errorf("the copy has %+v", s)
		}
		if where := r.leaks(liveKey); where != "" {
			t.Errorf("the key is in:\n%s", where)
		}
		r.staged(fmt.Sprint("new.js=", i))
	}
	r.runs(1, "new.js= api.key="+liveKey)
}

func TestACopyWithAllVariablesTakesNoDotEnvByItself(t *testing.T) {
	r := newCopyRig(t)
	const files = `compose.yaml={"services":{"web":{"image":"x","ports":["8080:80"]}}} .env=KEY=` + liveKey
	if env := r.deploy(files, source.Request{Sites: []string{"shop.test"}, AllVariables: new(true)}).Release.Env; env["KEY"] != liveKey {
		t.Fatalf("the original has %v", env)
	}
	r.copies(CopyOrder{})
	r.deploy(files+" new=1", source.Request{Name: "staging"})
	r.says("Left out: .env")
	if where := r.leaks(liveKey); where != "" {
		t.Errorf("the key is in:\n%s", where)
	}
}

func TestACopyHasItsOwnPortInItsCommand(t *testing.T) {
	r := newCopyRig(t)
	r.deploy("app.js=1", source.Request{Sites: []string{"shop.test"}, Port: 8080, Command: []string{"node", "--listen=:8080", "v18080"}})
	if got := strings.Join(r.copies(CopyOrder{Port: 8081}).Spec.Command, " "); got != "node --listen=:8081 v18080" {
		t.Errorf("the copy runs %s", got)
	}
}

func TestACopyNamesTheLinesThatLeadToTheOriginal(t *testing.T) {
	r := newCopyRig(t)
	r.deploy("app.js=1", source.Request{Sites: []string{"shop.test"}, Port: 8080, Command: []string{"node", r.Mount + "/apps/shop/app.js"},
		Workers: map[string]string{"local": "curl localhost:8080", "other": "node /apps/shop-tools/a https://shop.test.example localhost:80801"}})
	r.ok(spec.AddJob(r.Context(), r.registry(), spec.Job{JobID: spec.JobID{App: "shop", Name: "bill"}, Schedule: "@daily", Command: []string{"curl", "https://shop.test/bill"}}))
	r.copies(CopyOrder{Port: 8081})
	r.says("is still in the copy's command, job bill and worker local.")
}

func TestACopyOfADockerfileKeepsThePortInItsContainer(t *testing.T) {
	r := newCopyRig(t)
	r.deploy("Dockerfile=FROM", source.Request{Sites: []string{"shop.test"}, UseDockerfile: true, Port: 3000})
	if s := r.copies(CopyOrder{}).Spec; !s.Dockerfile || s.AskedPort != 3000 || s.Port == 0 || s.Port == r.live().Service.Port {
		t.Errorf("the copy has %+v", s)
	}
}

func TestACopyBuildsAnewWithItsOwnVariables(t *testing.T) {
	base := newBuildRig(t)
	if base == nil {
		return
	}
	r := copying(base)
	const user = isolationtest.User + 1 // the played machine cannot add one by itself
	for file, form := range map[string]string{"/etc/passwd": "%s%s:x:%d:%[3]d::/nonexistent:/bin/false\n", "/etc/group": "%s%s:x:%d:\n"} {
		text, err := os.ReadFile(file)
		r.ok(errors.Join(err, os.WriteFile(file, fmt.Appendf(nil, form, text, spec.OwnUserName(user), user), 0)))
	}
	const line = `mkdir -p dist && printf %s "$KEY" | tr a-z A-Z | tee dist/index.html >"dist/$KEY.js"`
	r.deploy("page=1", source.Request{Sites: []string{"shop.test"}, Public: "dist", Build: new(line), Env: map[string]string{"KEY": "production"}})
	r.copies(CopyOrder{WithData: true, Env: map[string]string{"KEY": "trial"}})
	r.staged("dist/index.html=TRIAL dist/production.js=")
	r.runs(1, "dist/index.html=PRODUCTION")
	if where := r.leaks("PRODUCTION"); where != "" {
		t.Errorf("the original's build is in:\n%s", where)
	}
}
