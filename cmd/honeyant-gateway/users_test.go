package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/gateway/server"
)

func TestPasswordsAsEditorsSaveThem(t *testing.T) {
	for _, saved := range []string{"pü", "pü\nmore", "\ufeffpü\r\n", "\xff\xfep\x00\xfc\x00\r\x00\n\x00", "\xfe\xff\x00p\x00\xfc"} {
		if got, err := command.PipedPassword(strings.NewReader(saved)); got != "pü" || err != nil {
			t.Errorf("%q is read as %q, %v", saved, got, err)
		}
	}
	if _, err := command.PipedPassword(strings.NewReader("p\x00w\x00")); err == nil || !strings.Contains(err.Error(), "UTF-16") {
		t.Errorf("UTF-16 without a mark: %v", err)
	}
}

func TestARestartBringsNoRemovedUserBack(t *testing.T) {
	file := t.TempDir() + "/users"
	start := func() []users.Key {
		s := sourceFlags{Source: server.Source{S3: "/srv", Users: file}, user: []string{"anna", "otto"}}
		err := s.invite()
		keys, keysErr := users.Keys(file)
		if err != nil || keysErr != nil {
			t.Fatal(err, keysErr)
		}
		return keys
	}
	start()
	if err := removeUser(file, "otto"); err != nil {
		t.Fatal(err)
	}
	if keys := start(); len(keys) != 1 || keys[0].User != "anna" {
		t.Error(keys)
	}
}

func TestAFolderIsKeptByItsRealPath(t *testing.T) {
	dir := t.TempDir()
	file, given := dir+"/users", dir+"/link/{user}"
	if err := addFolder(file, users.Folder{User: accounts.Everybody, Path: given}); err == nil {
		t.Error("a folder below a missing directory was added")
	}
	if err := os.Symlink(".", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	err := addFolder(file, users.Folder{User: accounts.Everybody, Path: given})
	folders, _, _ := users.Folders(file)
	if err != nil || !slices.Equal(folders, []users.Folder{{User: accounts.Everybody, Path: dir + "/{user}"}}) {
		t.Fatal(folders, err)
	}
	if err := removeFolder(file, accounts.Everybody, given); err != nil {
		t.Error(err)
	}
}

func TestAnotherSpellingOfAUserIsNamed(t *testing.T) {
	file := t.TempDir() + "/users"
	if err := users.Set(file, "anna", "secret"); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"Anna": "anna", "anna": "", "otto": ""} {
		if got := twinOf(file, name); got != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
