package deploy

import (
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// fromFile marks the flags of a request as those of a settings file.
func fromFile(r *rig, text string, request source.Request) source.Request {
	r.Helper()
	file, err := source.ParseSettings([]byte(text))
	r.ok(err)
	request.Settings = &source.Chosen{FromFile: file[""]}
	return request
}

func TestASettingsFileReplacesNoFileOfAnotherCheckout(t *testing.T) {
	r := newRig(t)
	r.Level = feature.Commits
	const project = "index.php=1 .gitignore=config.php;.env "
	flags := source.Request{Name: "shop", Sites: php.Sites, PHP: true, Include: []string{"/config.php"}, KeepDotEnv: new(true), SharedTmp: new(true)}
	file := fromFile(r, "{include: /config.php, dotenv: true, shared-tmp: true}", flags)
	r.deploy(project+"config.php=live .env=A=live", file)
	if out := r.deploy(project+"config.php=live .env=A=live", file); !out.Repeated {
		t.Errorf("the same file makes a release: %s", out.Release.Note)
	}
	r.source = t.TempDir() + "/shop"
	r.refuses(project+"config.php=laptop", file, "from another directory")
	r.refuses(project+".env=A=laptop", file, "from another directory")
	r.deploy(project+"config.php=laptop .env=A=laptop", flags)
}

func TestADeletedLineStaysAndIsNamed(t *testing.T) {
	r := newRig(t)
	r.deploy("index.html=1", source.Request{Sites: []string{"a.test", "b.test"}, Data: []string{"up"}, Options: spec.SiteOptions{Login: []string{"anna"}}})
	out := r.deploy("index.html=2", fromFile(r, "{site: A.test, data: ./up/}", source.Request{Sites: []string{"a.test"}, Data: []string{"up"}}))
	r.says("lacks: site b.test, login anna. ")
	if len(out.Release.Spec.Options.Login) != 1 {
		t.Error("the site has lost its login")
	}
}

func TestATargetNeverReplacesAnotherApplication(t *testing.T) {
	r := newRig(t)
	r.deploy("index.html=1", source.Request{Sites: []string{"shop.test"}})
	staging := source.Request{Name: "shop", Sites: []string{"staging.test"}, Settings: &source.Chosen{Target: "staging"}}
	r.refuses("index.html=2", staging, "none of the host names")
	staging.Settings = &source.Chosen{OtherSites: map[string]string{"shop.test": "production"}}
	r.refuses("index.html=2", staging, "gives to the target production")
}

func TestAReleaseNamesItsCommitAndHasNoEarlierBuild(t *testing.T) {
	r := newRig(t)
	const project = "index.php=1 .gitignore=config.php;vendor "
	r.deploy(project+"config.php=live vendor/a.php=1 draft.php=1", source.Request{Sites: php.Sites, PHP: true, Include: []string{"config.php"}})
	r.refuses(project, source.Request{Commit: "a"}, "format level")
	r.Level = feature.Commits
	r.refuses(project, source.Request{Commit: "a"}, "--code vendor")
	names := func(out Outcome, want string) {
		t.Helper()
		if out.Release.Commit != want {
			t.Errorf("release %d names the commit %q, want %q", out.Release.Number, out.Release.Commit, want)
		}
	}
	names(r.deploy(project, source.Request{Commit: "a", Code: []string{"vendor"}}), "a")
	a, err := r.Open(t.Context(), "shop")
	r.ok(err)
	if !a.exists("config.php") || a.exists("vendor") || a.exists("draft.php") {
		t.Errorf("the release has %v", a.entriesOf(a.Current).Entries)
	}
	next, err := a.WithEnv(map[string]string{"A": "1"}, nil)
	r.ok(err)
	r.ok(Store(t.Context(), a, next))
	a.Close()
	names(Outcome{Release: next}, "a")
	names(r.deploy(project, source.Request{Commit: "b"}), "b")
	names(r.deploy(project+"draft.php=2", source.Request{}), "")
	back, err := r.rollback(RollbackTarget{})
	r.ok(err)
	names(back, "b")
}
