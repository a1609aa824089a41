//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestAUserGetsTheOnlyDriveOrThoseNamed(t *testing.T) {
	o, mount := colonyOfUsersWith(t, api.Methods{"upgrade.state": func(context.Context, json.RawMessage) (any, error) {
		return map[string]int{"level": feature.Conversion}, nil
	}})
	putDrive(t, o, spec.Site{Name: "files.example.org", Dav: "/files"})
	reaches := func(name, want string, args ...string) {
		t.Helper()
		if out := userCommand(t, command.Done, append([]string{"sites", name}, args...)...); !strings.Contains(out, "files of "+want+".") {
			t.Errorf("want %s: %s", want, out)
		}
	}
	putDrive(t, o, spec.Site{Name: "sftp", SFTP: "/files"})
	userCommand(t, command.Done, "add", "anna", "--no-password")
	putDrive(t, o, spec.Site{Name: "work.org", Dav: "/work"})
	reaches("anna", "files.example.org and sftp")
	if said := complaints(t, command.Refused, "user", "add", "otto", "--no-password"); !strings.Contains(said, "--site SITE") {
		t.Error(said)
	}
	userCommand(t, command.Refused, "add", "otto", "--no-password", "--site", "wrok.org")
	userCommand(t, command.Done, "add", "otto", "--no-password", "--site", "work.org")
	reaches("otto", "work.org")
	if links := userCommand(t, command.Done, "invite", "otto"); strings.Contains(links, "files.example.org") {
		t.Error(links)
	}
	userCommand(t, command.Done, "add", "guest", "--no-password", "--site", "")
	reaches("guest", "no site")
	reaches("guest", "files.example.org, sftp and work.org", "--all")
	putDrive(t, o, spec.Site{Name: "work.org", Dav: "/other"})
	reaches("otto", "no site")
	reaches("guest", "files.example.org and sftp")
	reaches("guest", "no site", "")

	b := siteClient{call: o.client().Call, mounts: []string{mount}}
	if err := b.prepareDrives(t.Context(), siteUsers{Dav: true}, []string{mount + "/work", mount + "/files"}); err != nil {
		t.Fatal(err)
	}
	putDrive(t, o, spec.Site{Name: "work.org", Dav: "/work"})
	reaches("otto", "no site")
	reaches("anna", "files.example.org and sftp")
}
