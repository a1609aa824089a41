//go:build linux && !desk

package main

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func storeUsersSite(t *testing.T, o *options, s spec.Site) {
	value, err := json.Marshal(s)
	if err := errors.Join(err, o.accounts().Registry.Put(t.Context(), s.Key(), value)); err != nil {
		t.Fatal(err)
	}
}

func TestUserInvite(t *testing.T) {
	o, _ := colonyOfUsers(t)
	userCommand(t, command.Done, "add", "anna", "--no-password")
	storeUsersSite(t, o, spec.Site{Name: "www.example.org", Root: "/www"})
	userCommand(t, command.Refused, "invite", "anna")
	storeUsersSite(t, o, spec.Site{Name: "drive.example.org", Dav: "/drive"})
	userCommand(t, command.Failed, "invite", "ana")
	token, ok := strings.CutPrefix(strings.TrimSpace(userCommand(t, command.Done, "invite", "anna")), "https://drive.example.org"+accounts.InvitationPath)
	if name, err := o.accounts().Invited(t.Context(), token); !ok || name != "anna" {
		t.Fatalf("%q: %v", token, err)
	}
	if out := userCommand(t, command.Done, "ls"); !strings.Contains(out, "invitation") {
		t.Error(out)
	}
	if out := userCommand(t, command.Done, "ls", "--json"); !strings.Contains(out, "invited_until") || strings.Contains(out, "hash") {
		t.Error(out)
	}
	userCommand(t, command.Done, "invite", "anna", "--remove")
	if _, err := o.accounts().Invited(t.Context(), token); !errors.Is(err, accounts.ErrNoInvitation) {
		t.Errorf("after --remove: %v", err)
	}
}

func TestUserAdmin(t *testing.T) {
	colonyOfUsers(t)
	listed := func() bool { return strings.Contains(userCommand(t, command.Done, "ls"), "anna (administrator)") }
	userCommand(t, command.Failed, "admin", "anna")
	userCommand(t, command.Refused, "admin", "everybody")
	userCommand(t, command.Done, "add", "anna", "--no-password")
	userCommand(t, command.Done, "admin", "anna")
	was := listed()
	userCommand(t, command.Done, "admin", "anna", "--remove")
	if !was || listed() {
		t.Errorf("an administrator at first: %t, and then: %t", was, listed())
	}
}

func TestUserCommandsNameTheSitesWhoseAdminHasTheName(t *testing.T) {
	o, _ := colonyOfUsers(t)
	storeUsersSite(t, o, spec.Site{Name: "a.example.org", Dav: "/a", Admins: []string{"otto"}, Terminal: "root"})
	storeUsersSite(t, o, spec.Site{Name: "b.example.org", Dav: "/b", Admins: []string{"anna", "otto"}})
	storeUsersSite(t, o, spec.Site{Name: "c.example.org", Dav: "/c", Admins: []string{"anna"}})
	defer func(was *os.File) { os.Stderr = was }(os.Stderr)
	for _, args := range [][]string{{"add", "otto", "--no-password", "--site", "", "--json"}, {"admin", "otto", "--remove"}} {
		stderr, err := os.Create(t.TempDir() + "/stderr")
		if err != nil {
			t.Fatal(err)
		}
		os.Stderr = stderr
		userCommand(t, command.Done, args...)
		raw, err := os.ReadFile(stderr.Name())
		said := strings.Join(strings.Fields(string(raw)), " ")
		if errors.Join(err, stderr.Close()) != nil || strings.Contains(said, "c.example.org") || !strings.Contains(said, "a shell as root") ||
			!strings.Contains(said, "honeyant site add a.example.org --admin '' --terminal '' --replace") ||
			!strings.Contains(said, "honeyant site add b.example.org --admin anna --replace") {
			t.Errorf("%q: %s", args, raw)
		}
	}
	userCommand(t, command.Done, "rm", "otto")
	said := complaints(t, command.Done, "user", "add", "otto", "--no-password", "--site", "")
	if !strings.Contains(said, "The --admin of a.example.org meant an earlier otto") || strings.Contains(said, "a shell") {
		t.Error(said)
	}
	if err := o.nameAtSites(t.Context(), []string{"otto"}, []string{"b.example.org"}); err != nil {
		t.Fatal(err)
	}
	said = complaints(t, command.Done, "user", "admin", "otto", "--remove")
	if !strings.Contains(said, "b.example.org") || strings.Contains(said, "a.example.org") {
		t.Error(said)
	}
}
