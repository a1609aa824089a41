package gateway_test

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

// storeRelease returns the sum of a release whose files have their own names for contents.
func storeRelease(t *testing.T, store, names string) string {
	entries := map[string]manifest.Entry{}
	for name := range strings.FieldsSeq(names) {
		sum, size, err := manifest.Digest(strings.NewReader(name))
		check(t, err)
		phpFiles(t, store, map[string]string{sum: name})
		entries[name] = manifest.Entry{Path: name, Sum: sum, Size: size}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			entries[dir] = manifest.Entry{Path: dir}
		}
	}
	m := manifest.Manifest{Entries: slices.Collect(maps.Values(entries))}
	manifest.SortEntries(m.Entries)
	text, sum := m.Encode()
	phpFiles(t, store, map[string]string{sum: string(text)})
	return sum
}

func TestAReturningVisitorsPageStillWorks(t *testing.T) {
	const (
		replaced = "a/cart-B3xk91Qa.js a/logo-B3xk91Qa.png"
		removed  = `a/old.js a/photo-B3xk91Qa.png a/page-B3xk91Qa.html a/cart-B3xk91Qa.js.map a/.own-B3xk91Qa.js
			gone/cart-B3xk91Qa.js .private/cart-B3xk91Qa.js a/deleted-B3xk91Qa.js`
	)
	mount, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	store := mount + spec.StoreDir("shop")
	dir := phpFiles(t, mount+spec.AppDir("shop"), map[string]string{
		"index.html": "top", "a/cart-Zq07mPe2.js": "", "a/plain.js": "", ".private/x": "", "denied/.htaccess": "Require all denied",
	})
	note := spec.GateNote{Earlier: storeRelease(t, store, replaced+" "+removed+" denied/cart-B3xk91Qa.js")}
	note.App, note.Files = "shop", storeRelease(t, store, "a/cart-Zq07mPe2.js a/logo-Zq07mPe2.png a/deleted-B3xk91Qa.js")
	gate := spec.GateOf(t.TempDir(), "shop")
	check(t, gate.Open(note))
	t.Setenv(phpfpm.Variable, mount+"/no-socket")
	for _, s := range []server.Source{{Root: dir}, {PHP: dir}} {
		s.Gate, s.AppDir, s.Private = string(gate), dir, spec.HidePrivate
		url := loadFlags(t, s)
		answers(t, s, url, removed, "404")
		if s.PHP != "" {
			phpFiles(t, dir, map[string]string{"index.php": "<?php echo 1;"})
		}
		answers(t, s, url, "denied/cart-B3xk91Qa.js", "403")
		for name := range strings.FieldsSeq(replaced) {
			answers(t, s, url, name, name)
		}
		if kind := get(t, "GET", url+"/a/cart-B3xk91Qa.js").Header.Get("Content-Type"); !strings.Contains(kind, "javascript") {
			t.Errorf("an earlier script is sent as %q", kind)
		}
	}

	site := server.Source{Root: dir, Gate: string(gate), AppDir: dir}
	url := adjusted(t, site, siteOptions{SPA: true})
	for name, want := range map[string]string{"/": "no-cache", "/a/b.c": "no-cache", "/a/plain.js": "no-cache", "/a/plain.js?v=2": "", "/a/cart-Zq07mPe2.js": ""} {
		if got := get(t, "GET", url+name).Header.Get("Cache-Control"); got != want {
			t.Errorf("%s has the Cache-Control %q", name, got)
		}
	}
	answers(t, site, url, "a/old.js a/none.css a/photo-B3xk91Qa.png", "404")
	if got := said(t, get(t, "GET", url+"/packages/vue.js", "Accept", "text/html,*/*")); got != "200 top" {
		t.Errorf("a page with a script's name gives %q", got)
	}
	url = adjusted(t, site, siteOptions{Headers: []string{"Cache-Control: max-age=60"}})
	if got := get(t, "GET", url+"/").Header.Values("Cache-Control"); !slices.Equal(got, []string{"max-age=60"}) {
		t.Errorf("the site's own header has become %q", got)
	}
}
