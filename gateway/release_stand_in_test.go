package gateway_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/gateway/server"
)

// halfInstalled is a static site whose gate is closed, with a snapshot of the release before.
type halfInstalled struct {
	site                server.Source
	mount, live, frozen string
	url                 string
}

func installHalf(t *testing.T) halfInstalled {
	mount, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	dir, gate := spec.AppDir("shop"), spec.GateOf(t.TempDir(), "shop")
	h := halfInstalled{mount: mount}
	h.live = phpFiles(t, mount+dir, map[string]string{
		".release": "\n", "dist/index.html": "new", "dist/added.html": "new", "dist/denied/a.html": "new", "shared/a.css": "new",
	})
	h.frozen = phpFiles(t, mount+"/.snapshots/app.shop.2"+dir, map[string]string{
		".release": "first\n", "dist/index.html": "old", "dist/gone/a.html": "old", "shared/a.css": "old",
		"dist/relative.css": "->../shared/a.css", "dist/absolute.css": "->" + h.live + "/shared/a.css",
		"dist/package.json": `{"scripts": {"start": "node server.js"}}`, "dist/server.js": `require("./config.js")`, "dist/config.js": "old",
		"dist/downloads": "->../shared", "shared/a.zip": "old",
		"dist/denied/a.html": "old", "dist/denied/.htaccess": "Require all denied",
		"dist/.env": "old", "dist/site.zip": "old", "dist/drive/a.html": "old", ".private/a.html": "old", "dist/own.html": "->../.private/a.html",
	})
	note := spec.GateNote{Release: spec.Release{App: "shop", Files: "first"}, Static: spec.StaticRules{Root: dir + "/dist"}, Snapshot: "app.shop.2"}
	check(t, gate.StandIn().Open(note))
	h.site = server.Source{Root: h.live + "/dist", Gate: string(gate), AppDir: h.live}
	h.site.Publish = []string{"downloads"}
	h.url = loadFlags(t, h.site)
	return h
}

func TestASnapshotStandsInDuringAnInstall(t *testing.T) {
	h := installHalf(t)
	access.SetClaims(h.mount, []spec.Claim{{Dir: "/apps/shop/dist", Deployed: true}, {Dir: "/apps/shop/dist/drive", Use: spec.ForDrive}})
	t.Cleanup(func() { access.SetClaims(h.mount, nil) })
	answers(t, h.site, h.url, "index.html gone/a.html relative.css absolute.css downloads/a.zip", "old")
	answers(t, h.site, h.url, "added.html .env site.zip server.js config.js drive/a.html own.html", "404")
	answers(t, h.site, h.url, "denied/a.html", "403")

	check(t, spec.Gate(h.site.Gate).Open(spec.GateNote{}))
	answers(t, h.site, h.url, "index.html added.html", "new")
}

func TestVisitorsWaitIfASnapshotCannotStandIn(t *testing.T) {
	write := func(file, text string) error { return os.WriteFile(file, []byte(text), 0o644) }
	for name, spoil := range map[string]func(h halfInstalled) error{
		"the next release is whole": func(h halfInstalled) error { return write(h.live+"/.release", "second\n") },
		"it has half a release":     func(h halfInstalled) error { return write(h.frozen+"/.release", "\n") },
		"it has another release":    func(h halfInstalled) error { return write(h.frozen+"/.release", "other\n") },
		"somebody has removed it":   func(h halfInstalled) error { return os.RemoveAll(h.frozen) },
		"its root is a symbolic link": func(h halfInstalled) error {
			return errors.Join(os.Rename(h.frozen+"/dist", h.frozen+"/build"), os.Symlink("build", h.frozen+"/dist"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := installHalf(t)
			check(t, spoil(h))
			answered := make(chan string, 1)
			go func() { answered <- answer(http.Get(h.url + "/")) }()
			select {
			case got := <-answered:
				t.Fatalf("behind the closed gate, it gives %q", got)
			case <-time.After(200 * time.Millisecond):
			}
			check(t, spec.Gate(h.site.Gate).Open(spec.GateNote{}))
			if got := <-answered; got != "new" {
				t.Errorf("it gives %q", got)
			}
			if !spec.Gate(h.site.Gate).StandIn().Opened(&spec.GateNote{}).IsZero() {
				t.Error("the stand-in is still open")
			}
		})
	}
}
