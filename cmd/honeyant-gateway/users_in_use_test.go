package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

func TestAUsersFileThatNothingUsesIsNotChanged(t *testing.T) {
	for _, c := range []struct {
		logins
		note, refusal string
	}{
		{logins{}, "No site uses /default yet", ""},
		{logins{unknown: true}, "", ""},
		{logins{files: []string{"/default", "/other"}}, "", ""},
		{logins{files: []string{"/default"}, colony: true}, "honeyant user", ""},
		{logins{files: []string{"/other"}}, "", "--users /other"},
		{logins{colony: true}, "", "honeyant user"},
	} {
		note, refusal := c.judge("/default", "honeyant user rm otto")
		if (note == "") != (c.note == "") || (refusal == nil) != (c.refusal == "") || !strings.Contains(note, c.note) || !strings.Contains(fmt.Sprint(refusal), c.refusal) {
			t.Errorf("%+v: %q, %v", c.logins, note, refusal)
		}
	}
}

func TestOnesOwnMachineKnowsOfItsColony(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	t.Setenv("HONEYANT_DIR", dir+"/no-node")
	before := colonyHasUsers(t.Context())
	if err := errors.Join(os.Mkdir(dir+"/honeyant", 0o700), os.WriteFile(dir+"/honeyant/colony.json", []byte("{}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if before || !colonyHasUsers(t.Context()) {
		t.Errorf("before `up`: %t; after it: %t", before, !before)
	}
}

func TestTheCopyOfTheColonysUsersIsNotChanged(t *testing.T) {
	file, text := t.TempDir()+"/users", users.Format(accounts.All{}, "/")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"password", "anna"}, {"key", "anna"}, {"folder", "anna", "/"}} {
		code := program().Run(t.Context(), append(args, "--users", file))
		if now, _ := os.ReadFile(file); code != command.Refused || string(now) != string(text) {
			t.Errorf("%q: exit code %d, %s", args, code, now)
		}
	}
}
