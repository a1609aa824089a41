//go:build linux && !desk

package main

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// colonyWithDrive has the drive files.example.org on /files, with the file "a b" and a symlink.
func colonyWithDrive(t *testing.T) (o *options, mount string) {
	o, mount = colonyOfUsers(t)
	err := errors.Join(os.Mkdir(mount+"/files", 0o755), os.WriteFile(mount+"/files/a b", nil, 0o644), os.Symlink("a b", mount+"/files/planted"))
	if err != nil {
		t.Fatal(err)
	}
	putDrive(t, o, spec.Site{Name: "files.example.org", Dav: "/files"})
	return o, mount
}

func putDrive(t *testing.T, o *options, s spec.Site) {
	value, err := json.Marshal(s)
	if err := errors.Join(err, o.accounts().Registry.Put(t.Context(), s.Key(), value)); err != nil {
		t.Fatal(err)
	}
}

func shareCommand(t *testing.T, want int, text string, args ...string) string {
	t.Helper()
	out, code := output(t, append([]string{"share"}, args...)...)
	if code != want || !strings.Contains(out, text) {
		t.Fatalf("share %q: exit code %d: %s; want %d with %s", args, code, out, want, text)
	}
	return out
}

func addedLink(t *testing.T, args ...string) (l listedLink) {
	t.Helper()
	out := shareCommand(t, command.Done, "", append([]string{"add", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &l); err != nil {
		t.Fatal(out, err)
	}
	return l
}

func TestShareAddListRemove(t *testing.T) {
	o, mount := colonyWithDrive(t)
	url, _, _ := strings.Cut(shareCommand(t, command.Done, "/a%20b\n", "add", mount+"/files/a b"), "\n")
	if !strings.HasPrefix(url, "https://files.example.org/.honeyant/link/") {
		t.Fatal(url)
	}
	userCommand(t, command.Done, "add", "anna", "--no-password")
	l := addedLink(t, mount+"/files", "--collect", "--size", "2MiB", "--files", "3", "--for", "2d", "--password", "--user", "anna")
	stored, err := links.Store(o.accounts()).Confirm(t.Context(), l.ID)
	if err != nil || stored.Size != 2<<20 || stored.Files != 3 || stored.User != "anna" || stored.Expires.Sub(stored.Created) != 48*time.Hour {
		t.Fatalf("%+v, %v", stored, err)
	}
	if err := bcrypt.CompareHashAndPassword([]byte(stored.Hash), []byte(l.Password)); err != nil {
		t.Error(err)
	}
	if out := shareCommand(t, command.Done, l.URL, "ls", "--json"); strings.Contains(out, stored.Hash) || strings.Contains(out, l.Password) {
		t.Error(out)
	}
	if err := os.Remove(mount + "/files/a b"); err != nil {
		t.Fatal(err)
	}
	shareCommand(t, command.Done, "deleted or moved", "ls")
	shareCommand(t, command.Done, "Changed the link", "extend", url, "--for", "30d")
	shareCommand(t, command.Refused, "", "extend", url, "--for", "29d")
	shareCommand(t, command.Refused, "", "extend", url)
	shareCommand(t, command.Done, "Revoked", "rm", url)
	shareCommand(t, command.Failed, "", "rm", url)
	putDrive(t, o, spec.Site{Name: "files.example.org", Root: "/files"})
	shareCommand(t, command.Done, "drive was removed", "ls")
	shareCommand(t, command.Done, "Revoked", "rm", l.ID)
	shareCommand(t, command.Done, "no link", "ls")
}

func TestShareRefusesWhatCannotBeMeant(t *testing.T) {
	_, mount := colonyWithDrive(t)
	dir := mount + "/files"
	for _, args := range [][]string{
		{""}, {dir + "/missing"}, {dir + "/planted"}, {mount}, {t.TempDir()}, {dir, "--for", "0"}, {dir, "--for", "4000d"}, {dir, "--size", "1G"},
		{dir, "--collect", "--files", "0"}, {dir, "--collect", "--size", "0"}, {dir, "--collect", "--size", "much"}, {dir + "/a b", "--collect"},
		{dir, "--site", "other.example.org"}, {dir, "--user", ""},
	} {
		shareCommand(t, command.Refused, "", append([]string{"add"}, args...)...)
	}
	shareCommand(t, command.Refused, "", "add", dir, "--user", "nobody")
	shareCommand(t, command.Refused, "", "rm", "../users/anna")
	shareCommand(t, command.Done, "no link", "ls")
}

func TestShareAsksWhichDrive(t *testing.T) {
	o, mount := colonyWithDrive(t)
	putDrive(t, o, spec.Site{Name: ":8080", Dav: "/"})
	shareCommand(t, command.Refused, "", "add", mount+"/files")
	shareCommand(t, command.Done, "https://files.example.org/", "add", mount+"/files", "--site", "https://Files.example.org/")
	if l := addedLink(t, mount); !strings.HasPrefix(l.URL, "http://localhost:8080/") || l.Path != "/" {
		t.Errorf("%+v", l)
	}
}
