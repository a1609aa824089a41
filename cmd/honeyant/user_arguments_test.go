//go:build linux && !desk

package main

import (
	"reflect"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestAUserCommandChangesOnlyTheUserThatItNames(t *testing.T) {
	o, mount := colonyOfUsers(t)
	putDrive(t, o, spec.Site{Name: "a.org", Dav: "/a"})
	putDrive(t, o, spec.Site{Name: "b.org", Dav: "/b"})
	stored := func(name string) accounts.Account {
		all, err := o.accounts().List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return all.Named(name)
	}
	for _, name := range []string{"anna", "otto"} {
		userCommand(t, command.Done, "add", name, "--no-password", "--site", "a.org")
	}
	anna := stored("anna")
	for _, line := range []string{
		"admin otto", "admin otto --remove", "links otto off", "links otto on", "sites otto b.org", "sites otto --all", "key otto",
		"folder otto " + mount + "/a/plans", "folder otto " + mount + "/a/plans --remove", "password otto", "rm otto",
	} {
		before := stored("otto")
		userCommand(t, command.Done, strings.Fields(line)...)
		otto := stored("otto")
		if reflect.DeepEqual(otto, before) || otto.NoLinks != (line == "links otto off") {
			t.Errorf("user %s has left otto as %+v", line, otto)
		}
		if now := stored("anna"); !reflect.DeepEqual(now, anna) {
			t.Fatalf("user %s has changed anna from %+v to %+v", line, anna, now)
		}
	}
}
