package deploy

import (
	"maps"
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

func TestTheNoticeOfADeletedLineShowsNoCommand(t *testing.T) {
	r := newRig(t)
	r.deploy("index.php=1", source.Request{
		Sites: php.Sites, PHP: true, Workers: map[string]string{"mail": "send hunter22"}, Checks: []string{"/up/hunter22"},
		Options: spec.SiteOptions{Headers: []string{"X-A: b=hunter22"}},
	})
	r.deploy("index.php=2", fromFile(r, "php: true", source.Request{PHP: true}))
	r.says("worker mail, check, header X-A. ", "!hunter22")
}

func TestTheFilesNameReplacesNoApplicationWithOtherHostNames(t *testing.T) {
	r := newRig(t)
	r.deploy("index.html=1", source.Request{Sites: []string{"shop.test"}})
	blog := fromFile(r, "{name: shop, site: blog.test}", source.Request{Name: "shop", Sites: []string{"blog.test"}})
	r.refuses("index.html=2", blog, "add --name shop")
	r.deploy("index.html=2", fromFile(r, "name: shop", source.Request{Name: "shop"}))
	blog.Settings.Typed = spec.Named{"name"}
	r.deploy("index.html=3", blog)
}

func TestATargetGetsTheDotEnvOfAProjectOnlyIfItAsks(t *testing.T) {
	for name, c := range map[string]struct {
		flags source.Request
		gets  bool
	}{
		"no flag":       {},
		"all-variables": {flags: source.Request{AllVariables: new(true)}},
		"dotenv":        {source.Request{KeepDotEnv: new(true)}, true},
	} {
		playUpgraded(t, func(r *rig) {
			c.flags.Sites, c.flags.Settings = php.Sites, &source.Chosen{Target: "staging"}
			got := r.deploy(webProject+" .env=DB=production", c.flags).Release
			if got.Spec.DotEnv != c.gets || len(got.Env) > 0 {
				t.Errorf("with %s, the release is %+v", name, got)
			}
			if !c.gets {
				r.says("Left out: .env")
			}
		})
	}
}

// The flags of each kind are what `app settings` prints, and a deploy accepts them again.
func TestEachKindIsUnchangedByItsPrintedSettings(t *testing.T) {
	for files, want := range map[string]map[string]string{
		"public/index.php=1": {"php": "true", "public": "public"},
		webProject:           {"compose": "true", "dotenv": "true"},
		loneImage:            {"dockerfile": "true"},
	} {
		playUpgraded(t, func(r *rig) {
			r.deploy(files, source.Request{Sites: []string{"a.test"}, PHP: want["php"] != ""})
			printed, env, err := r.Settings(t.Context(), "shop")
			r.ok(err)
			got := map[string]string{}
			for _, s := range printed {
				got[s.Key] = printed.Value(s.Key)
			}
			maps.Copy(want, map[string]string{"name": "shop", "site": "a.test"})
			if !maps.Equal(got, want) {
				t.Errorf("the settings are %v, want %v", got, want)
			}
			flags := source.Request{
				Name: "shop", Sites: []string{"a.test"}, Public: got["public"],
				PHP: printed.Has("php"), UseCompose: printed.Has("compose"), UseDockerfile: printed.Has("dockerfile"),
			}
			if printed.Has("dotenv") {
				flags.KeepDotEnv = new(true)
			}
			if out := r.deploy(files, fromFile(r, printed.Text(env), flags)); !out.Repeated {
				t.Errorf("%v make a release: %s", got, out.Release.Note)
			}
			r.says("!keeps these settings")
		})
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

func TestAWorkingDirectoryIsNotNotedAsItsCommit(t *testing.T) {
	for isExact, want := range map[bool]string{true: ", on commit ad7024a by a", false: ", from a working directory based on ad7024a by a"} {
		if got := commitNote("ad7024a by a", isExact); got != want {
			t.Errorf("the note is %q, want %q", got, want)
		}
	}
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
