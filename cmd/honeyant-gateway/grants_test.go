package main

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/gateway/server"
)

func TestALaterDriveOfAMachineGivesNobodyAnything(t *testing.T) {
	config, file := t.TempDir()+"/Caddyfile", t.TempDir()+"/users"
	ok := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	var stored []server.Addition
	store := func(a server.Addition) {
		a.Users = file
		stored = append(stored, a)
		text, err := json.Marshal(stored)
		ok(err, os.WriteFile(config+".added", text, 0o600))
	}
	add := func(a server.Addition, user ...string) {
		a.Users = file
		ok(recordAdded(config, append(stored, a), time.Time{}))
		store(a)
		flags := sourceFlags{Source: server.Source(a), user: user}
		ok(recordAdded(config, []server.Addition{a}, time.Now()), flags.invite(a))
	}
	reaches := func(name, want string) {
		t.Helper()
		folders, limited, err := users.Open(file).Folders(name)
		var got []string
		for _, f := range folders {
			got = append(got, f.Path)
		}
		if err != nil || !limited || strings.Join(got, " ") != want {
			t.Errorf("%s reaches %q, want %q; limited %t, %v", name, got, want, limited, err)
		}
	}
	written := "a.test {\n\thandle_path /x/* {\n\t\tdav /written {\n\t\t\tusers " + file + "\n\t\t}\n\t}\n\ts3 /foreign\n}\n"
	ok(os.WriteFile(config, []byte(written), 0o600), users.Set(file, "anna", "secret"))
	store(server.Addition{Site: []string{"family.test"}, Dav: "/family"}) // by an older release

	add(server.Addition{Site: []string{"work.test"}, Dav: "/work", Admins: []string{"otto"}})
	wiki := server.Addition{Site: []string{"wiki.test"}, Root: "/wiki"}
	wiki.Login = []string{"guest"}
	add(wiki)
	ok(users.Set(file, "byhand", "secret"))
	reaches("anna", "/family /written")
	reaches("otto", "/work")
	reaches("guest", "")
	reaches("byhand", "")

	ok(removeUser(file, "otto"), users.Set(file, "otto", "secret"))
	reaches("otto", "")
	if users.Open(file).IsMeantAt("otto", []string{"work.test:443", "work.test"}) {
		t.Error("the later otto is an administrator")
	}
	add(server.Addition{Site: []string{"work.test"}, Dav: "/work", Admins: []string{"otto"}})
	reaches("otto", "/work")
	if !users.Open(file).IsMeantAt("otto", []string{"work.test:443", "work.test"}) {
		t.Error("--admin does not count for the later otto")
	}
}

func TestAFirstDriveNeedsNoCaddyfile(t *testing.T) {
	config, file := t.TempDir()+"/Caddyfile", t.TempDir()+"/users"
	first := []server.Addition{{Site: []string{"a.test"}, Dav: "/family", Users: file}}
	text, err := json.Marshal(first)
	err = errors.Join(err, users.Set(file, "anna", "secret"), recordAdded(config, first, time.Time{}),
		os.WriteFile(config+".added", text, 0o600), recordAdded(config, first, time.Now()))
	folders, _, readErr := users.Open(file).Folders("anna")
	if err != nil || readErr != nil || len(folders) != 1 || folders[0].Path != "/family" {
		t.Errorf("%+v, %v, %v", folders, err, readErr)
	}
}
