package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func publishing(paths ...string) source.Request {
	return source.Request{Options: spec.SiteOptions{Publish: paths}}
}

func (r *rig) hides(want string) {
	r.Helper()
	names, whole := release.Hidden(r.Context(), r.live().Sites[0], r.Mount)
	if got := strings.Join(names, " "); got != want || !whole {
		r.Errorf("the site hides %q, want %q; all was searched: %v", got, want, whole)
	}
}

func (r *rig) upload(name string) {
	r.Helper()
	file := filepath.Join(r.Mount, spec.AppDir("shop"), name)
	r.ok(os.MkdirAll(filepath.Dir(file), 0o755))
	r.ok(os.WriteFile(file, []byte("a visitor's"), 0o644))
}

func TestAPublishedPathIsRememberedAndARollbackOpensNone(t *testing.T) {
	play(t, func(r *rig) {
		const files = "dist/index.html=1 dist/a/x.zip=1 dist/b/x.zip=1"
		r.Level = feature.Published - 1
		r.deploy(files, source.Request{Sites: php.Sites, Public: "dist"})
		r.refuses(files, publishing("a"), "format level")
		r.hides("a/x.zip b/x.zip")
		r.Level = feature.Published
		r.deploy(files, publishing("dist/a"))
		r.deploy(files+" dist/c.html=1", again)
		r.hides("b/x.zip")
		r.deploy(files, publishing("b"))
		r.hides("")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.hides("b/x.zip")
		r.deploy(files, publishing(""))
		_, err = r.rollback(RollbackTarget{})
		r.ok(err)
		r.hides("a/x.zip b/x.zip")
	})
}

func TestAFileThatOutlivesItsReleaseIsNoUpload(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.Published
		r.deploy("index.php=1 data/customers.csv=1 lists/changed.csv=1", source.Request{Sites: php.Sites, PHP: true, Data: []string{"data"}})
		r.upload("lists/changed.csv")
		r.upload("data/new.zip")
		r.upload("docs/new.zip")
		r.deploy("index.php=2", source.Request{Code: []string{"lists"}})
		r.hides("data/customers.csv lists/changed.csv")

		r.ok(os.Remove(filepath.Join(r.Mount, spec.StoreDir("shop"), manifest.BroughtFile))) // as 0.8.0 leaves a store
		r.hides("data/customers.csv data/new.zip docs/new.zip lists/changed.csv")
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		r.ok(NoteBrought(r.Context(), a))
		r.upload("data/newer.zip")
		r.hides("data/customers.csv data/new.zip lists/changed.csv")
	})
}
