package gateway_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/daemon"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/hosting"
)

const madeUpDump = "--\n-- PostgreSQL database dump\n-- made up"

func answers(t *testing.T, s daemon.Source, url, names, want string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		if got := answer(http.Get(url + "/" + name)); got != want {
			t.Errorf("%+v: %s gives %q, want %q", s, name, got, want)
		}
	}
}

func TestOneRuleHidesPrivateFilesOfStaticAndPHPSites(t *testing.T) {
	dir := phpFiles(t, filepath.Join(t.TempDir(), ".output"), map[string]string{
		".npmrc": madeUpDump, ".vscode/sftp.json": madeUpDump, ".env": madeUpDump, "production.env": madeUpDump, "shop.db-wal": madeUpDump,
		"alias.html": "->shop.db-wal", "tools": "->.vscode", "alias.sql": "->app.tar.gz",
		"app.tar.gz": "public", ".well-known/security.txt": "public", "notes.db/index.html": "public",
	})
	t.Setenv(phpfpm.Variable, dir+"/no-socket")
	const hidden, public = "production.env shop.db-wal alias.html tools/sftp.json later", "app.tar.gz .well-known/security.txt notes.db/"
	for _, s := range []daemon.Source{{Root: dir}, {PHP: dir}} {
		s.Private = hosting.HidePrivate
		url := loadFlags(t, s)
		phpFiles(t, dir, map[string]string{"later": "public"})
		answers(t, s, url, public+" later", "public")
		phpFiles(t, dir, map[string]string{"later": madeUpDump})
		answers(t, s, url, hidden+" alias.sql .npmrc .vscode/sftp.json .env", "404")
		for _, s.Private = range []string{"", hosting.PublishPrivate} {
			url = loadFlags(t, s)
			answers(t, s, url, hidden, madeUpDump)
			answers(t, s, url, ".env", "404")
			answers(t, s, url, ".npmrc", map[bool]string{true: madeUpDump, false: "404"}[s.Root != ""])
		}
	}
}

func TestAListingLeavesPrivateFilesOut(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{".npmrc": "", "dump.sql": "", "app.zip": ""})
	url := adjusted(t, daemon.Source{Root: dir, Private: hosting.HidePrivate}, siteOptions{Caddy: []string{"route {", "file_server browse", "}"}})
	list := said(t, get(t, "GET", url+"/", "Accept", "application/json"))
	if !strings.Contains(list, "app.zip") || strings.Contains(list, "npmrc") || strings.Contains(list, "dump.sql") {
		t.Error(list)
	}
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
	for _, s := range []daemon.Source{{Root: apps + "/blog/public"}, {PHP: apps + "/blog/public"}} {
		answers(t, s, loadFlags(t, s), "storage/a.txt", "404")
		s.AppDir = apps + "/blog"
		for _, s.Private = range []string{"", hosting.HidePrivate, hosting.PublishPrivate} {
			url := loadFlags(t, s)
			answers(t, s, url, "storage/a.txt absolute/a.txt", "picture")
			answers(t, s, url, "storage/out storage/.b storage/none env.html own/a.html config.txt other/a.txt storage/away/a.txt", "404")
			if page := said(t, get(t, "GET", url+"/other/a.txt")); strings.Contains(page, "--expose") || !strings.Contains(page, "inside the application") {
				t.Errorf("%+v: the advice is %q", s, page)
			}
		}
	}
}
