package deploy

import (
	"os"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestALocalDatabaseIsNeitherSentNorARelease(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 shop.db=DB:seed", php)
		r.write(r.Mount, "apps/shop/shop.db-wal=orders")
		if !r.deploy("index.php=1 shop.db=DB:test shop.db-wal=test", again).Repeated || len(r.sent) > 0 {
			t.Errorf("a local test is a release, with %q", r.sent)
		}
		r.says("Keeps    shop.db: the application's data", "!--code")
		r.deploy("index.php=2", again)
		r.says("Changes  index.php", "Keeps    shop.db", "!Removes", "!Your copy")
		r.runs(2, "index.php=2 shop.db=DB:seed shop.db-wal=orders")
	})
}

func TestWhatGitIgnoredStaysWhenACloneLacksIt(t *testing.T) {
	const uploads, tracked = " up/2025/a=a up/2025/b=b ", " .gitignore=up/;vendor/;__pycache__ up/.gitkeep= "
	play(t, func(r *rig) {
		r.deploy("index.php=1 old=1 vendor/a=1 __pycache__/a=1"+uploads+tracked, including(php, "up"))
		r.says("Adds     up/ (3 files), ", "!pycache")
		r.deploy("index.php=2 up/.gitkeep=", again)
		r.says("Removes  .gitignore, old", "Keeps    up/2025/ (2 files), vendor/a: deployed earlier")
		r.runs(2, "index.php=2 old= vendor/a=1"+uploads)
		for range 2 {
			r.deploy("index.php=3 up/2025/test=t vendor/b=2"+tracked, again)
			r.runs(3, "vendor/a= vendor/b=2"+uploads)
		}
		r.deploy("index.php=4 up/2025/test=u"+tracked, again)
		r.runs(4, "vendor/b=2 up/2025/test=u"+uploads)
		r.deploy("index.php=4"+tracked, source.Request{Code: []string{"vendor"}})
		r.says("Removes  vendor/b")
		r.runs(5, "vendor/b="+uploads)
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.runs(6, "vendor/b=2"+uploads)
	})
}

func TestAnIgnoredPathThatIsThereLosesItsOldFiles(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 .gitignore=assets;new assets/list=1 assets/same=1 assets/1.js=1", including(php, "assets", "new"))
		r.deploy("index.php=1 .gitignore=assets;new assets/list=2 assets/same=1 assets/2.js=2 new=1", again)
		r.says("Removes  assets/1.js")
		r.runs(2, "assets/1.js= assets/2.js=2")
	})
}

// A stored release of 0.7.0 has no list of its ignored paths.
func TestTheUploadsOfAnOlderReleaseStay(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 uploads/a=a", php)
		r.deploy("index.php=2 .gitignore=uploads", again)
		r.runs(2, "uploads/a=a")
	})
}

func TestDataAreNamedOnce(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 up/a=a up/b=b", php)
		r.deploy("index.php=2 up/a=a up/b=b broken=", source.Request{Data: []string{"up", "later"}})
		r.deploy("index.php=3 up/a=test up/c=test later/a=a", again)
		r.says("Keeps    up: the application's data", "Adds     later/a", "!Your copy")
		if !slices.Equal(r.sent, []string{"index.php"}) {
			t.Errorf("sent %q", r.sent)
		}
		if !r.deploy("index.php=3 up/d=test", again).Repeated {
			t.Error("other data are a release")
		}
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.runs(4, "index.php=1 up/a=a up/b=b up/c= later/a=a")
		r.refuses("index.php=4", source.Request{Code: []string{"up/a"}}, "all of up is data")
	})
}

func TestADatabaseThatIsOnlyReadCanBeCode(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 geo.db=DB:1", php)
		r.deploy("index.php=2 geo.db=DB:2", source.Request{Changed: source.Replace})
		r.says("Your copy of geo.db is not deployed", "--code PATH")
		r.runs(2, "geo.db=DB:1")
		r.deploy("index.php=2 geo.db=DB:2", source.Request{Code: []string{"geo.db"}})
		r.runs(3, "geo.db=DB:2")
		r.write(r.Mount, "apps/shop/geo.db-wal=rows")
		r.refuses("index.php=2 geo.db=DB:3", again, "\n  geo.db\n  geo.db-wal\n")
		r.deploy("index.php=2 geo.db=DB:3", source.Request{Changed: source.Replace})
		r.says("This replaces the live database geo.db")
	})
}

func TestExclusionsAreRememberedAndTakeFilesOut(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 cache/a=1 notes=1", php)
		r.deploy("index.php=2 cache/a=2 notes=2 a.log=2 .honeyantignore=/notes", source.Request{Exclude: []string{"cache/", "*.log"}})
		r.says("Removes  cache/a, notes")
		r.deploy("index.php=3 cache/b=3 a.log=3 .honeyantignore=/notes", again)
		r.runs(3, "cache/a= cache/b= notes= a.log= .honeyantignore=")
		r.deploy("index.php=3 a.log=4", source.Request{Exclude: []string{"!*.log"}})
		r.runs(4, "a.log=4 cache/a=")
		if app, _ := spec.LoadApp(r.Context(), r.store, "shop"); !slices.Equal(app.Exclude, []string{"cache/"}) {
			t.Errorf("it remembers %q", app.Exclude)
		}
	})
}

func TestWhatCannotBeReadMustNotBeNeeded(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 up/a=a", source.Request{PHP: true, Sites: php.Sites, Data: []string{"up", "none"}, Exclude: []string{"pg/"}})
		for name, needed := range map[string]bool{"pg": false, "up/b": false, "none": true, "lib": true} {
			request := source.Request{DryRun: true}
			_, err := request.Pack(r.Context(), r.source)
			r.ok(err)
			request.Checkout.Unreadable = source.Unreadable{name}
			if _, _, err := r.Begin(r.Context(), &request); (err != nil) != needed {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestADryRunSaysTheSameAndChangesNothing(t *testing.T) {
	play(t, func(r *rig) {
		first := php
		first.DryRun, first.Data = true, []string{"up"}
		r.deploy("index.php=1", first)
		r.says("Adds     index.php")
		entries, _ := r.store.List(r.Context(), "")
		if names, _ := os.ReadDir(r.Mount); len(names)+len(entries) > 0 {
			t.Errorf("%v, %v", names, entries)
		}
		r.deploy("index.php=1 lib/a/1=1 lib/a/2=1 conf=1", php)
		r.write(r.Mount, "apps/shop/conf=mine")
		r.deploy("index.php=2 new=1", source.Request{DryRun: true, Exclude: []string{"x"}})
		const want = "\nAdds     new\nChanges  index.php\nRemoves  lib/a/ (2 files)\nKeeps    conf: written by the application\n"
		if app, _ := spec.LoadApp(r.Context(), r.store, "shop"); r.said != want || app.Exclude != nil {
			t.Errorf("%q, %+v", r.said, app)
		}
		r.runs(1, "index.php=1 lib/a/1=1")
		r.deploy("index.php=2 new=1", again)
		r.says(want)
	})
}

func TestADryRunRefusesAnotherKindOfDatabase(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		_, err := spec.UpdateApp(r.Context(), r.store, "shop", func(a *spec.App) { a.Database = &spec.AppDatabase{Recipe: "postgres"} })
		r.ok(err)
		r.refuses("index.php=2", source.Request{Database: "mariadb", DryRun: true}, "shop has its data in postgres")
		r.deploy("index.php=2", source.Request{Database: "PostgreSQL", DryRun: true})
	})
}

func TestAnotherCloneNeedsNoName(t *testing.T) {
	known := []spec.App{{Name: "shop", Source: "/home/shop", Origin: "one"}, {Name: "copy", Source: "/home/shop", Worked: 1}}
	live := map[string]spec.LiveApp{"shop": {Release: (&spec.ReleaseRecord{Number: 1}).Named()}}
	for _, c := range [][3]string{{"/ci/shop", "one", "shop"}, {"/ci/shop", "two", ""}, {"/ci/shop", "", ""}, {"/home/shop", "", "shop"}} {
		r := &source.Request{Source: c[0], Checkout: source.Checkout{Git: source.Git{Origin: c[1]}}}
		if name, err := chooseName(r, known, live); name != c[2] {
			t.Errorf("%q: %q, %v", c, name, err)
		}
	}
}

func TestNoNameIsGuessedAmongTheCopiesOfAProject(t *testing.T) {
	live := map[string]spec.LiveApp{"shop": {Release: (&spec.ReleaseRecord{Number: 1}).Named()}}
	for _, stagedFrom := range []string{"/ci/shop", "/home/shop"} {
		known := []spec.App{{Name: "shop", Source: "/home/shop", Origin: "one"}, {Name: "staging", Source: stagedFrom, Origin: "one"}}
		dir := map[string]string{"/ci/shop": "/staging/shop", "/home/shop": "/home/shop"}[stagedFrom]
		r := &source.Request{Source: dir, Checkout: source.Checkout{Git: source.Git{Origin: "one"}}}
		if name, err := chooseName(r, known, live); err == nil {
			t.Errorf("%s goes to %s", dir, name)
		}
	}
}

func TestAColleaguesLocalRunDeletesNoUploads(t *testing.T) {
	play(t, func(r *rig) {
		const uploads = " data/a=a data/b=b data/up/c=c "
		r.deploy("index.php=1 .gitignore=data .honeyantignore=!data data/app.db=DB:1"+uploads, php)
		for n, version := range []string{"2", "3"} {
			r.deploy(".gitignore=data .honeyantignore=!data data/app.db=DB:2 data/x=x data/y=y data/z=z data/up/x=x data/up/y=y index.php="+version, again)
			r.runs(2+n, uploads)
		}
	})
}

func TestCodeAroundDataLeavesThemAlone(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 wp/old=1 wp/up/a=a", source.Request{PHP: true, Sites: php.Sites, Data: []string{"wp/up"}})
		r.deploy("index.php=2", source.Request{Code: []string{"wp"}})
		r.runs(2, "wp/old= wp/up/a=a")
	})
}

func TestCommonMistakesAreNamed(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 uploads/a=a", php)
		r.refuses("test.php=1", again, "lose its front page")
		r.deploy("index.php=1 uploads/a=a", source.Request{Data: []string{"upload"}, Env: map[string]string{"A": "1"}, DryRun: true})
		r.says("Neither the directory nor the application has upload.", "Changes  its environment")
		r.source += "-clone"
		r.refuses("index.php=1", php, "add --name shop")
	})
}
