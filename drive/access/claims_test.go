package access

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/users"
)

// neighbours makes a volume with one of each use, and the site.
func neighbours(t *testing.T, site spec.Claim, more ...string) string {
	top := tree(t, append(more, "f", "files/f", "files/anna/f", "files/pages/f", "open/f", "db/f", "db/data/f", "api/f", "api/data/f",
		"gen/f", "gen/out/f", "gen/.service/volumes/f", "shop/f", "shop/public/f", "app/v1/f", "app/v2/f", "moved/f", "second -> moved",
		".snapshots/s/f", ".snapshots/s/files/f", ".snapshots/s/db/f", ".snapshots/s/app/v1/f", ".trash/1Z.honeyant-x/f")...)
	must(t, os.Chmod(top+"/files/anna", 0o700))
	SetClaims(top, []spec.Claim{site,
		{Dir: "/files", Use: spec.ForDrive}, {Dir: "/second", Use: spec.ForDrive}, {Dir: "/open", Use: spec.ForOpenDrive},
		{Dir: "/db", Use: spec.ForDatabase}, {Dir: "/api", Use: spec.ForServer}, {Dir: "/gen", Use: spec.ForJob}, {Dir: "/shop/public", Use: spec.ForPHP}})
	t.Cleanup(func() { claimed.Store(nil) })
	return top
}

func fetch(t *testing.T, root, name string, others ...*users.File) error {
	site := &Site{Context: WithExpose(Publish(t.Context(), []string{"."}), Expose{Snapshots: true, Symlinks: true}), Root: root, Visitor: Visitor{Others: others}}
	defer site.Close()
	_, err := fs.ReadFile(site, path.Join(root, name))
	return err
}

func TestASiteLeavesOutWhatIsNotItsOwn(t *testing.T) {
	for _, c := range []struct {
		site           spec.Claim
		served, hidden []string
	}{
		{spec.Claim{Dir: "/"}, []string{"f", "open/f", ".snapshots/s/f"},
			[]string{"files/f", "files/pages/f", "second/f", "moved/f", "db/f", "api/f", "gen/out/f", "shop/public/f", ".snapshots/s/files/f", ".snapshots/s/db/f"}},
		{spec.Claim{Dir: "/", Others: true}, []string{"files/f", "api/f", "gen/out/f", "shop/public/f"}, []string{"db/f", "gen/.service/volumes/f"}},
		{spec.Claim{Dir: "/app", Use: spec.ForPHP}, []string{"v1/f", "up/f"}, []string{"up/files/f", "up/db/f", "up/shop/public/f", "up/.snapshots/s/db/f"}},
		{spec.Claim{Dir: "/shop", Use: spec.ForPHP}, []string{"public/f"}, nil},
		{spec.Claim{Dir: "/gen", Others: true}, []string{"f", "out/f"}, []string{".service/volumes/f"}},
		{spec.Claim{Dir: "/gen/.service/volumes"}, []string{"f"}, nil},
		{spec.Claim{Dir: "/files", Others: true}, []string{"f", "pages/f"}, nil},
	} {
		t.Run(c.site.Dir, func(t *testing.T) {
			root := path.Join(neighbours(t, c.site, "app/up -> .."), c.site.Dir)
			for _, name := range c.served {
				must(t, fetch(t, root, name))
			}
			for _, name := range c.hidden {
				if err := fetch(t, root, name); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
}

func TestAFolderOfAnonymousStaysPublic(t *testing.T) {
	top := neighbours(t, spec.Claim{Dir: "/"})
	file := member(t, top, "anonymous reads:$/files/pages\n").Users
	must(t, fetch(t, top, "files/pages/f", file))
	if err := fetch(t, top, "files/f", file); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

func turn(t *testing.T, link, target string) {
	must(t, os.Symlink(target, link+".new"))
	must(t, os.Rename(link+".new", link))
}

func TestWhereASiteMayBeTurned(t *testing.T) {
	for dir, c := range map[string]struct{ served, refused []string }{
		"/app/current": {[]string{"v1", "v2", "../gen/out", "../.snapshots/s/app/v1"}, []string{"..", "../files", "../files/pages", "../moved", "../db/data",
			"../api/data", "../gen", "../gen/.service/volumes", "../shop", "../shop/public", "../.snapshots/s", "../.snapshots/s/files", "../.trash/1Z.honeyant-x"}},
		"/www":             {[]string{"app/v1", "files/pages", "api/data"}, []string{"files", "files/anna", "api", "db/data"}},
		"/gen/current":     {[]string{"out"}, []string{".service/volumes"}},
		"/files/current":   {[]string{"pages"}, []string{"../app/v1"}},
		"/files/pages/www": {[]string{"."}, []string{"..", "../anna"}},
	} {
		t.Run(dir, func(t *testing.T) {
			root := neighbours(t, spec.Claim{Dir: dir}) + dir
			for _, target := range c.served {
				turn(t, root, target)
				must(t, errors.Join(fetch(t, root, "f"), CheckDirectory(root)))
			}
			for _, target := range c.refused {
				turn(t, root, target)
				if err := fetch(t, root, "f"); !errors.Is(err, ErrNotOwn) || !errors.Is(CheckDirectory(root), ErrNotOwn) {
					t.Errorf("%s: %v", target, err)
				}
			}
		})
	}
}

func TestADriveIsNotTurnedToCode(t *testing.T) {
	root := neighbours(t, spec.Claim{Dir: "/work", Use: spec.ForDrive}) + "/work"
	for _, target := range []string{"shop/public", "shop", "gen", "db/data", "."} {
		turn(t, root, target)
		if err := CheckDirectory(root); !errors.Is(err, ErrNotOwn) {
			t.Errorf("%s: %v", target, err)
		}
	}
}

func TestARequestOutlastsARelease(t *testing.T) {
	root := neighbours(t, spec.Claim{Dir: "/app/current", Use: spec.ForPHP}, "app/current -> ../files") + "/app/current"
	dir, err := os.Open(root)
	must(t, err)
	turn(t, root, "v2")
	v, err := Open(t.Context(), dir, Visitor{})
	must(t, err)
	defer v.Close()
	if text, err := v.ReadFile("f"); string(text) != "app/v2/f" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestTwoSitesMayKeepTheirReleasesInOneDirectory(t *testing.T) {
	top := tree(t, "releases/a/f", "releases/b/f", "a/f", "b/f", "a/current -> ../releases/a", "b/current -> ../releases/b")
	for _, dir := range []string{"/releases", "/releases/a", "/releases/b"} {
		if os.Geteuid() == 0 {
			must(t, os.Chown(top+dir, 33, 33))
		}
	}
	SetClaims(top, []spec.Claim{{Dir: "/a/current", Use: spec.ForPHP}, {Dir: "/b/current", Use: spec.ForPHP}})
	defer claimed.Store(nil)
	must(t, fetch(t, top+"/a/current", "f"))
	for _, target := range []string{"../releases", "../releases/b"} {
		turn(t, top+"/a/current", target)
		if err := fetch(t, top+"/a/current", "f"); !errors.Is(err, ErrNotOwn) {
			t.Errorf("%s: %v", target, err)
		}
	}
}
