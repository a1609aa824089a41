//go:build linux && !desk

package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

// complaints returns what a command writes to standard error, as one line.
func complaints(t *testing.T, want int, args ...string) string {
	t.Helper()
	f, err := os.Create(t.TempDir() + "/stderr")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	defer func(was *os.File) { os.Stderr = was }(os.Stderr)
	os.Stderr = f
	_, code := output(t, args...)
	text, err := os.ReadFile(f.Name())
	if err != nil || code != want {
		t.Errorf("%q: exit code %d, want %d: %s %v", args, code, want, text, err)
	}
	return strings.Join(strings.Fields(string(text)), " ")
}

// colonyWithFolders gives each user a folder in /files, and otto the empty /files/accounts too.
func colonyWithFolders(t *testing.T) (files string) {
	_, mount := colonyWithDrive(t)
	files = mount + "/files"
	userCommand(t, command.Done, "add", "otto", "--no-password")
	userCommand(t, command.Done, "folder", "everybody", files+"/{user}")
	userCommand(t, command.Done, "folder", "otto", files+"/accounts", "--read-only")
	return files
}

func TestANewUserGetsNobodysFilesUnasked(t *testing.T) {
	files := colonyWithFolders(t)
	refused := func(name, why string) {
		t.Helper()
		for _, args := range [][]string{{"user", "add", name, "--no-password"}, {"site", "add", ":8080", "--dav", files, "--user", name}} {
			if said := complaints(t, command.Refused, args...); !strings.Contains(said, why) {
				t.Fatalf("%q says %q, want %q", args, said, why)
			}
		}
		userCommand(t, command.Failed, "ls", name)
	}
	err := errors.Join(os.MkdirAll(files+"/otto/letters", 0o700), os.MkdirAll(files+"/old/letters", 0o700), os.Mkdir(files+"/kid", 0o700))
	if err != nil {
		t.Fatal(err)
	}
	userCommand(t, command.Done, "folder", "everybody", files+"/teams/red")
	refused("accounts", files+"/accounts, which is a folder of otto")
	refused("teams", files+"/teams, which holds a folder of everybody")
	refused("old", files+"/old, which has files")
	refused("planted", files+"/planted, which is a file or a symlink")
	userCommand(t, command.Done, "add", "kid", "--no-password") // made for its quota
	userCommand(t, command.Done, "rm", "otto")
	if said := complaints(t, command.Refused, "user", "add", "otto"); !strings.Contains(said, "honeyant user add otto --reuse-folder") {
		t.Error(said)
	}
	userCommand(t, command.Done, "add", "otto", "--no-password", "--reuse-folder")
}

func TestNamesOfUsersDifferInMoreThanCase(t *testing.T) {
	o, _ := colonyOfUsers(t)
	userCommand(t, command.Done, "add", "anna", "--no-password")
	for name, other := range map[string]string{"Anna": "anna", "Everybody": "everybody"} {
		if said := complaints(t, command.Refused, "user", "add", name); !strings.Contains(said, "from "+other+" only in") {
			t.Errorf("%s: %q", name, said)
		}
	}
	for _, names := range [][]string{{"ANNA"}, {"Otto", "otto"}} {
		if o.checkSiteUsers(t.Context(), siteUsers{Names: names, Dav: true}) == nil {
			t.Errorf("a site may add %q", names)
		}
	}
	userCommand(t, command.Done, "rm", "anna")
	userCommand(t, command.Done, "add", "Anna", "--no-password")
}

func TestTheListNamesPrivateFolders(t *testing.T) {
	files := colonyWithFolders(t)
	userCommand(t, command.Done, "add", "anna", "--no-password")
	out := userCommand(t, command.Done, "ls")
	if !strings.Contains(out, files+"/anna") || !strings.Contains(out, files+"/otto") || strings.Contains(out, "only the shared") {
		t.Error(out)
	}
}

func TestALinkNamesTheUsersFoldersInIt(t *testing.T) {
	files := colonyWithFolders(t)
	userCommand(t, command.Done, "add", "boss", "--no-password")
	userCommand(t, command.Done, "folder", "boss", files)
	for _, flags := range [][]string{nil, {"--json"}, {"--user", "boss"}} {
		said := complaints(t, command.Done, append([]string{"share", "add", files}, flags...)...)
		for _, want := range []string{"leaves out private folders", files + "/{user}", files + "/accounts"} {
			if !strings.Contains(said, want) {
				t.Errorf("%q: %q lacks %q", flags, said, want)
			}
		}
	}
	for _, args := range [][]string{{files + "/a b"}, {files + "/accounts"}, {files, "--collect"}, {files, "--user", "otto"}} {
		if said := complaints(t, command.Done, append([]string{"share", "add"}, args...)...); strings.Contains(said, "private folders") {
			t.Errorf("%q: %s", args, said)
		}
	}
}

func TestCommandsTakeAnySpellingOfAUser(t *testing.T) {
	_, mount := colonyWithDrive(t)
	userCommand(t, command.Done, "add", "Anna", "--no-password")
	userCommand(t, command.Done, "rm", "Anna")
	userCommand(t, command.Done, "add", "anna", "--no-password")
	userCommand(t, command.Done, "folder", "Everybody", mount+"/files")
	if l := addedLink(t, mount+"/files", "--user", "ANNA"); l.User != "anna" {
		t.Errorf("%+v", l)
	}
	for _, args := range [][]string{{"password", "Anna"}, {"admin", "Anna"}, {"invite", "Anna", "--remove"}, {"ls", "Anna"}, {"rm", "Anna"}} {
		if out := userCommand(t, command.Done, args...); !strings.Contains(out, "anna") {
			t.Errorf("%q: %s", args, out)
		}
	}
	userCommand(t, command.Failed, "ls", "anna")
}

func TestALoginOfNoneMakesNoUser(t *testing.T) {
	o, _ := colonyOfUsers(t)
	for _, name := range []string{"false", "none", "False"} {
		if err := o.checkVisitors(t.Context(), []string{"anna", name}); err == nil || !strings.Contains(err.Error(), "--login ''") {
			t.Errorf("%s: %v", name, err)
		}
	}
	userCommand(t, command.Done, "add", "none", "--no-password")
	if err := o.checkVisitors(t.Context(), []string{"anna", "none"}); err != nil {
		t.Error(err)
	}
}
