package private

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func hides(t *testing.T, r Rule, want bool, names string, files map[string]string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		files[name] = "some text"
	}
	for name, text := range files {
		if got, err := r.Hides(name, strings.NewReader(text)); got != want || err != nil {
			t.Errorf("%s is hidden: %v, %v, by %+v", name, got, err, r)
		}
	}
}

type texts = map[string]string

func TestASiteServesOnlyWhatSitesAreMadeOf(t *testing.T) {
	for _, r := range []Rule{{}, {RunsPHP: true}} {
		hides(t, r, false, `index.html A/LOGO.PNG app.js.br app.css.gz font.woff2 talk.pdf film.m3u8 robots.txt ads.txt sitemap.xml.gz post-sitemap.xml
			site.webmanifest manifest.json assets/data.json locales/de/auth.json .well-known/assetlinks.json .well-known/acme-challenge/x
			apple-app-site-association forgot-password.txt`, texts{
			"blog/index.xml":     `<?xml version="1.0"?> <!-- made up --> <rss version="2.0">`,
			"about":              "\n<!DOCTYPE html>",
			"film0.ts":           strings.Repeat("G"+strings.Repeat("\x00", 187), 3),
			"assets/config.json": `{"apiUrl": "https://example.org:8443/a", "tokenUrl": "/t", "password": ""}`,
		})
		hides(t, r, true, `site.zip SITE.ZIP customers.csv customers.csv.gz prices.xlsx config/database.yml docker-compose.yml composer.json
			assets/package.json Dockerfile credentials assets/credentials.json passwords.txt secrets/a.txt requirements.txt phpunit.xml
			src/main.ts index.html.bak index.html~ index.html.zip big.bin a.php a.php.txt .npmrc .idea/a.html .well-known/dump.sql assets/config.json.gz
			downloads/app.zip`, texts{
			"assets/config.json":       `{"db": {"Password": "made up"}}`,
			"assets/settings.dev.json": `{"url": "postgres://anna:madeup@db/shop"}`,
			"notes.txt":                pgDump,
			".well-known/key":          key,
		})
	}
	hides(t, Rule{}, false, "search.json data/users.json README.md", texts{})
	hides(t, Rule{RunsPHP: true}, true, "search.json data/users.json README.md", texts{})
}

func TestAnAssetIsNotRead(t *testing.T) {
	r := Rule{IsNew: func(string) bool { t.Error("the list of deployed files was asked"); return false }}
	for _, name := range []string{"index.html", "a/b.css", "a/b.js.gz", "uploads/a.jpg"} {
		if hidden, err := r.Hides(name, failing{}); hidden || err != nil {
			t.Errorf("%s: %v, %v", name, hidden, err)
		}
	}
	if hidden, err := r.Hides("about", failing{}); !hidden || err == nil {
		t.Errorf("a file that cannot be read gives %v, %v", hidden, err)
	}
}

func TestUploadsAreServedButNoSecretsAmongThem(t *testing.T) {
	const byPlace = "wp-content/uploads/2027/01/a.zip uploads/a.csv sites/default/files/a.xlsx ../storage/app/public/a.zip images/3/3f/a.zip"
	const never = `uploads/dump.sql uploads/backup.zip uploads/a.db uploads/a.php.bak uploads/.a uploads/backups/site.zip uploads/wc-logs/a.log
		uploads.zip site.zip ../site.zip backup/site.zip user/accounts/admin.yaml data/users.json var/sess_1 docs/dump.sql docs/brought.zip`
	app := Rule{RunsPHP: true, IsNew: func(p string) bool { return p != "docs/brought.zip" }}
	for _, r := range []Rule{{RunsPHP: true}, app} {
		hides(t, r, false, byPlace, texts{})
		hides(t, r, true, never, texts{"uploads/a.gz": gzipped(pgDump), "docs/a.gz": gzipped(pgDump)})
		hides(t, r, r.IsNew == nil, "docs/new.zip docs/new.csv", texts{})
	}
}

func TestAPublishedPathOpensNothingBesideIt(t *testing.T) {
	r := Rule{Published: []string{"downloads", "a.zip", ".hidden/one.html"}}
	hides(t, r, false, "downloads/a.zip downloads/b/sample.sql a.zip .hidden/one.html", texts{})
	hides(t, r, true, "downloads2/a.zip Downloads/a.zip b/a.zip a.zip.bak .hidden/two.html", texts{})
	hides(t, Rule{Published: []string{All}}, true, ".env a/.ENV.local .git/config .private/a.html", texts{})
	hides(t, Rule{ServesSource: true}, false, "a.php", texts{})
	hides(t, Rule{ServesSource: true}, true, "site.zip", texts{})
}

func TestASurveyNamesWhatPublishingWouldOpen(t *testing.T) {
	files := fstest.MapFS{"index.php": {}, "site.zip": {}, "config/database.yml": {}, ".env": {}, ".release": {}, ".npmrc": {}, "a.css": {},
		"uploads/a.zip": {}, "uploads/a.sql": {}, "downloads/a.zip": {}, "vendor/a/composer.json": {}}
	found, whole := Survey(t.Context(), files, Rule{Published: []string{"downloads"}})
	if !whole || !slices.Equal(found, []string{"site.zip", "config/database.yml", "uploads/a.sql", ".npmrc"}) {
		t.Errorf("%v, %v", found, whole)
	}
	if note := Note(found, whole); !strings.Contains(note, "visitors: site.zip, config/database.yml,") || Note(nil, true) != "" {
		t.Error(note)
	}
}

func TestBuiltFrontEndsWorkWithoutAFlag(t *testing.T) {
	const png = "\x89PNG\r\n\x1a\n"
	hides(t, Rule{}, false, `models/duck/Duck0.bin scene.bin assets/level-B3xk91Qa.bin ai/group1-shard1of2.bin teapot.obj teapot.mtl
		Build/game.data Build/game.data.br StreamingAssets/aa/WebGL/level.bundle index.pck _framework/icudt.dat
		assets/NOTICES assets/shaders/ink_sparkle.frag page-data/docs/secrets/page-data.json docs/api-keys/_payload.json`, texts{
		"opengraph-image":        png,
		"textures/studio.env":    babylonTexture,
		"tags/secrets/index.xml": `<?xml version="1.0"?><rss version="2.0">`,
	})
	hides(t, Rule{}, true, `firmware.bin shop.data repo.bundle lib/a.dll assets/secrets.bin assets/site.zip prod.env secrets.xml
		application.properties`, texts{"assets/a.data": pgDump, "build/a.bin.gz": gzipped(pgDump)})
	hides(t, Rule{RunsPHP: true}, false, "pdfjs/web/locale/de/viewer.ftl pdfjs/web/locale/locale.properties pdfjs/FoxitSerif.pfb", texts{})
	hides(t, Rule{RunsPHP: true}, true, "assets/users.data models/users.bin", texts{})
}

func TestTheBackupsOfPluginsAreNoUploads(t *testing.T) {
	app := Rule{RunsPHP: true, IsNew: func(string) bool { return true }}
	hides(t, app, true, `wp-content/backups-dup-lite/a_archive.zip wp-content/wpvividbackups/a.zip wp-content/updraft/a-others.zip
		wp-snapshots/a_archive.zip wp-content/uploads/backup-guard/a.sgbp wp-content/uploads/a.wpress`, texts{})
	hides(t, app, false, "blog/uploads/a.zip wp-content/uploads/backup-manual.zip", texts{})
}
