//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func errorOfCommand(t *testing.T, typed string) error {
	root := newRoot()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs(strings.Fields(typed))
	return root.ExecuteContext(t.Context())
}

func TestCommandsSayThatTheColonyDoesNotAnswer(t *testing.T) {
	for cause, code := range map[error]int{
		context.DeadlineExceeded: command.Failed,
		honeyant.E("", honeyant.Unavailable, "", errors.New("i/o timeout")): command.Unreachable,
		honeyant.E("", honeyant.Permission, "", errors.New("not for you")):  command.Refused,
	} {
		fail := func(context.Context, json.RawMessage) (any, error) { return nil, cause }
		s, err := api.Listen(alone(t), api.Methods{"mounts": fail, "service.ls": fail, "registry.get": fail, "registry.list": fail}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, typed := range []string{"site ls", "site dns", "site rm a.test", "user ls", "service ls"} {
			err := errorOfCommand(t, typed)
			if err == nil || exitCode(err) != code || strings.Contains(err.Error(), "honeyant status") == (code == command.Refused) {
				t.Errorf("%s, after %v: %v", typed, cause, err)
			}
		}
		s.Close()
	}
}

func TestARefusalSuggestsNothingHarmful(t *testing.T) {
	alone(t)
	err := errorOfCommand(t, "node deny sites")
	if err == nil || !strings.HasSuffix(err.Error(), "HOST honeyant node deny sites") {
		t.Errorf("node deny: %v", err)
	}
	sites := []storedSite{{Site: spec.Site{Name: "colony.test"}}, {Site: spec.Site{Name: "a.colony.test"}}, {Site: spec.Site{Name: ":8080"}}}
	for name, typo := range map[string]bool{"x.colony.test": false, "www.colony.test": false, "colonny.test": true, ":80800": true} {
		if err := noSuchSite(name, sites); strings.Contains(err.Error(), "did you mean") != typo {
			t.Errorf("site rm: %v", err)
		}
	}
}

func TestSiteAddTellsOfANameInNoZone(t *testing.T) {
	note := &spec.Problem{Text: "a.tset is in no zone.", Do: "Mend that."}
	for _, found := range [][]spec.DNSName{nil, {{Name: "a.tset"}}, {{Name: "a.tset", Note: note}}} {
		reporting := func(names []spec.DNSName) []spec.Machine {
			m := gatewayAt("a", "192.0.2.1")
			m.Report.Gateway.DNS = &spec.DNSReport{Asked: true, Names: names}
			return []spec.Machine{m}
		}
		b := siteClient{call: func(_ context.Context, _ string, _, result any) error {
			*result.(*[]spec.Machine) = reporting(found)
			return nil
		}}
		site, gateways := spec.Site{Name: "a.tset"}, reporting(nil)
		synctest.Test(t, func(t *testing.T) { gateways = b.awaitNames(t.Context(), []siteChange{{site: site}}, gateways) })
		file, err := os.Create(t.TempDir() + "/out")
		if err != nil {
			t.Fatal(err)
		}
		was := os.Stdout
		os.Stdout = file
		showRecords([]siteState{{Site: site}}, gateways)
		os.Stdout = was
		file.Close()
		out, _ := os.ReadFile(file.Name())
		noted := found != nil && found[0].Note != nil
		if strings.Contains(string(out), "The colony makes") != (found != nil && !noted) || strings.Contains(string(out), note.Text) != noted {
			t.Errorf("%+v: %s", found, out)
		}
	}
}

func TestAFolderNamesTheSitesThatItCloses(t *testing.T) {
	mount := t.TempDir()
	sites := []storedSite{{Site: spec.Site{Name: "drive", Dav: "/files"}}, {Site: spec.Site{Name: "s3", S3: "/buckets"}}}
	with := func(folders string) reach {
		a := accounts.Account{Name: accounts.Everybody}
		for _, dir := range strings.Fields(folders) {
			a.Folders = append(a.Folders, accounts.Folder{Path: dir})
		}
		return reach{mount, accounts.All{Limited: folders != "", Accounts: []accounts.Account{a}}}
	}
	openS3 := "site s3 any more. To open it to its users: honeyant user folder everybody " + mount + "/buckets"
	for _, c := range []struct {
		before, after, given string
		want                 []string
	}{
		{"", "/files/{user}", "/files/{user}", []string{"site drive now hides", openS3}},
		{"", "/", "/", nil},
		{"", "/{user}", "/{user}", []string{"site drive any more", openS3, "no effect"}},
		{"/files", "/files /db", "/db", []string{"no effect"}},
		{"/files", "/files /buckets/a", "/buckets/a", nil},
		{"/files /buckets/a", "/files", "", []string{openS3}},
	} {
		notes := reachNotes(sites, with(c.before), with(c.after), c.given)
		right := len(notes) == len(c.want)
		for i := 0; right && i < len(notes); i++ {
			right = strings.Contains(notes[i], c.want[i])
		}
		if !right {
			t.Errorf("from %q to %q: %q", c.before, c.after, notes)
		}
	}
}
