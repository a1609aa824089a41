package gateway_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

const madeUpDump = "--\n-- PostgreSQL database dump\n-- made up"

func answers(t *testing.T, s server.Source, url, names, want string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		if got := answer(http.Get(url + "/" + name)); got != want {
			t.Errorf("%+v: %s gives %q, want %q", s, name, got, want)
		}
	}
}

func TestOneRuleHidesTheFilesOfStaticAndPHPSites(t *testing.T) {
	dir := phpFiles(t, filepath.Join(t.TempDir(), ".output"), map[string]string{
		".npmrc": madeUpDump, ".vscode/sftp.json": madeUpDump, ".env": madeUpDump, "production.env": madeUpDump, "shop.db-wal": madeUpDump,
		"site.zip": madeUpDump, "config/database.yml": madeUpDump, "uploads/a.gz": madeUpDump,
		"alias.html": "->site.zip", "tools": "->.vscode", "alias.sql": "->a.css", "uploads/link.zip": "->../site.zip",
		"a.css": "public", "uploads/a.zip": "public", ".well-known/security.txt": "public", "notes.db/index.html": "public",
	})
	t.Setenv(phpfpm.Variable, dir+"/no-socket")
	const hidden = "production.env shop.db-wal site.zip config/database.yml uploads/a.gz uploads/link.zip alias.html tools/sftp.json later.txt"
	const public = "a.css uploads/a.zip .well-known/security.txt notes.db/"
	ownServer := siteOptions{Caddy: []string{"route {", "file_server", "}"}}
	for _, s := range []server.Source{{Root: dir}, {PHP: dir}, {Root: dir, SiteOptions: ownServer}} {
		for _, s.Private = range []string{"", spec.HidePrivate} {
			url := loadFlags(t, s)
			phpFiles(t, dir, map[string]string{"later.txt": "public"})
			answers(t, s, url, public+" later.txt", "public")
			phpFiles(t, dir, map[string]string{"later.txt": madeUpDump})
			answers(t, s, url, hidden+" alias.sql .npmrc .vscode/sftp.json .env", "404")
		}
		s.Private = spec.PublishPrivate
		url := loadFlags(t, s)
		answers(t, s, url, hidden, madeUpDump)
		answers(t, s, url, ".env", "404")
		answers(t, s, url, ".npmrc", map[bool]string{true: madeUpDump, false: "404"}[s.Root != ""])
	}
	written := "http://" + load(t, "ADDR {\nroot "+dir+"\nhide_private\npublish config\nfile_server\n}\n")
	answers(t, server.Source{}, written, "site.zip .env production.env", "404")
	answers(t, server.Source{}, written, "config/database.yml", madeUpDump)
}

func TestASymlinkIsPublishedOnlyByItsOwnName(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{
		"site.zip": "secret", "builds/a.zip": "public", "latest.zip": "->builds/a.zip", "get/a.zip": "public", "get/b.zip": "->../site.zip",
	})
	s := server.Source{Root: dir, SiteOptions: siteOptions{Publish: []string{"get", "latest.zip"}}}
	url := loadFlags(t, s)
	answers(t, s, url, "get/a.zip latest.zip", "public")
	answers(t, s, url, "get/b.zip site.zip get/%2e%2e/site.zip builds/a.zip", "404")
}

func TestAListingLeavesHiddenFilesOut(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{".npmrc": "", "dump.sql": "", "app.zip": "", "site.zip": "", "a.pdf": ""})
	url := adjusted(t, server.Source{Root: dir}, siteOptions{Publish: []string{"app.zip"}, Caddy: []string{"route {", "file_server browse", "}"}})
	list := said(t, get(t, "GET", url+"/", "Accept", "application/json"))
	for name, want := range map[string]bool{"app.zip": true, "a.pdf": true, "npmrc": false, "dump.sql": false, "site.zip": false} {
		if strings.Contains(list, name) != want {
			t.Errorf("%s is listed: %v", name, !want)
		}
	}
}

func TestAStaticSiteObeysADenial(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{
		"index.html": "public", "members/.htaccess": "AuthType Basic\nRequire valid-user", "members/a.html": "secret", "members/a.png": "secret",
		"club": "->members", "news/index.html": "secret", "news/a.html": "secret", "news/b.css": "public",
		"news/.htaccess": "<Files *.html>\nDeny from all\n</Files>",
	})
	for _, o := range []siteOptions{{}, {SPA: true, Publish: []string{"."}}, {Caddy: []string{"route {", "file_server browse", "}"}}} {
		s := server.Source{Root: dir, SiteOptions: o}
		url := loadFlags(t, s)
		answers(t, s, url, "index.html news/b.css", "public")
		answers(t, s, url, "members/ members/a.html members/a.png members/none club/a.html news/a.html", "403")
		if got := answer(http.Get(url + "/news/")); strings.Contains(got, "secret") {
			t.Errorf("%+v: a denied index is served", o)
		}
	}
	s := server.Source{Root: dir, SiteOptions: siteOptions{CleanURLs: true}}
	answers(t, s, loadFlags(t, s), "news/a news/", "403")
}

func TestAnApplicationServesItsUploadsButNotWhatWasDeployed(t *testing.T) {
	mount, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	store := mount + spec.StoreDir("shop")
	dir := phpFiles(t, mount+spec.AppDir("shop"), map[string]string{
		"www/docs/live.zip": "secret", "www/docs/left.zip": "secret", "www/docs/new.zip": "public", "www/uploads/moved.zip": "public",
		"www/site.zip": "secret", "www/docs/new.gz": madeUpDump,
	})
	var note spec.GateNote
	note.App, note.Files = "shop", storeRelease(t, store, "www/docs/live.zip www/uploads/moved.zip")
	gate := spec.GateOf(t.TempDir(), "shop")
	check(t, gate.Open(note))
	t.Setenv(phpfpm.Variable, mount+"/no-socket")
	s := server.Source{PHP: dir + "/www", Gate: string(gate), AppDir: dir}
	url := loadFlags(t, s)
	answers(t, s, url, "docs/new.zip", "404") // without the list, it may have been deployed

	var earlier manifest.Brought
	earlier.Add("www/docs/left.zip")
	check(t, os.WriteFile(filepath.Join(store, manifest.BroughtFile), earlier.Encode(), 0o600))
	answers(t, s, url, "docs/new.zip uploads/moved.zip", "public")
	answers(t, s, url, "docs/live.zip docs/left.zip site.zip docs/new.gz", "404")

	note.Number, note.Files = 2, storeRelease(t, store, "www/docs/new.zip")
	check(t, gate.Close(t.Context()))
	check(t, gate.Open(note))
	answers(t, s, url, "docs/new.zip", "404")
}

func TestASymlinkMayLeadAnywhereInItsApplication(t *testing.T) {
	apps, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	phpFiles(t, apps, map[string]string{
		"blog/storage/up/a.txt": "picture", "blog/storage/up/out": madeUpDump, "blog/storage/up/.b": madeUpDump,
		"blog/.env": madeUpDump, "blog/.private/a.html": madeUpDump, "blog/config.php": "<?php", "blog2/a.txt": madeUpDump,
		"blog/public/storage": "->../storage/up", "blog/public/absolute": "->" + apps + "/blog/storage/up",
		"blog/public/env.html": "->../.env", "blog/public/own": "->../.private", "blog/public/config.txt": "->../config.php",
		"blog/public/other": "->../../blog2", "blog/storage/up/away": "->../../../blog2",
	})
	t.Setenv(phpfpm.Variable, apps+"/no-socket")
	for _, s := range []server.Source{{Root: apps + "/blog/public"}, {PHP: apps + "/blog/public"}} {
		answers(t, s, loadFlags(t, s), "storage/a.txt", "404")
		s.AppDir = apps + "/blog"
		for _, s.Private = range []string{"", spec.HidePrivate, spec.PublishPrivate} {
			url := loadFlags(t, s)
			answers(t, s, url, "storage/a.txt absolute/a.txt", "picture")
			answers(t, s, url, "storage/out storage/.b storage/none env.html own/a.html config.txt other/a.txt storage/away/a.txt", "404")
			if page := said(t, get(t, "GET", url+"/other/a.txt")); strings.Contains(page, "--expose") || !strings.Contains(page, "inside the application") {
				t.Errorf("%+v: the advice is %q", s, page)
			}
		}
	}
}
