//go:build linux && !desk

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestRunRefusesMistakesAtOnce(t *testing.T) {
	for _, c := range []struct {
		change        func(*runFlags)
		command, want string
	}{
		{func(f *runFlags) { f.one = "" }, "true", "--one DIR -- COMMAND"},
		{func(*runFlags) {}, "", "--one DIR -- COMMAND"},
		{func(*runFlags) {}, "no-such-program", "Install it"},
		{func(f *runFlags) { f.user = "no-such-user" }, "true", "Create the user"},
		{func(f *runFlags) { f.stopSignal = "STOPP" }, "true", "such as TERM"},
		{func(f *runFlags) { f.timeout = time.Second }, "true", "want 4s to 1h"},
		{func(f *runFlags) { f.port = 65536 }, "true", "want 1 to 65535"},
		{func(f *runFlags) { f.stopTimeout = 0 }, "true", "want 1s to 24h"},
		{func(f *runFlags) { f.user = "root:no-such-group" }, "true", "Create the group"},
		{func(f *runFlags) { f.user = "root:" }, "true", "USER:GROUP"},
		{func(f *runFlags) { f.user = ":0" }, "true", "USER:GROUP"},
		{func(f *runFlags) { f.user = "-1" }, "true", "Create the user"},
		{func(f *runFlags) { f.user = "4294967295" }, "true", "Create the user"},
		{func(f *runFlags) { f.user = "1:4294967296" }, "true", "Create the group"},
	} {
		f := runFlags{one: "/app", stopSignal: "SIGTERM", timeout: time.Minute, stopTimeout: time.Minute}
		c.change(&f)
		if _, err := f.check(strings.Fields(c.command)); err == nil || program().ExitCode(err) != command.Refused || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v %s: %v", f, c.command, err)
		}
	}
}

func TestRunTakesUsersAndGroups(t *testing.T) {
	for text, want := range map[string]string{
		"root": "0:0 root", "0": "0:0 root", "root:54321": "0:54321 root",
		"54321": "54321:54321 54321", "54321:root": "54321:0 54321", "054321:7": "54321:7 54321",
	} {
		c, env, err := credential(text)
		if err != nil {
			t.Fatal(text, err)
		}
		got := fmt.Sprintf("%d:%d %s", c.Uid, c.Gid, strings.TrimPrefix(env[1], "USER="))
		if got != want || c.Groups[0] != c.Gid || c.Uid != 0 && len(c.Groups) != 1 {
			t.Errorf("%s: %s in %v, want %s", text, got, c.Groups, want)
		}
	}
}

func TestOnlyAPlainRunnerFollowsALink(t *testing.T) {
	other, _ := filepath.EvalSymlinks(t.TempDir())
	link := filepath.Join(t.TempDir(), "app")
	if err := os.Symlink(other, link); err != nil {
		t.Fatal(err)
	}
	for stored, want := range map[bool]string{true: link, false: other} {
		if got, err := (&runFlags{one: link, stored: stored}).directory(); got != want || err != nil {
			t.Errorf("stored %t: %s, %v", stored, got, err)
		}
	}
}

func TestTheFailOverPageHasTheUnit(t *testing.T) {
	page, _ := os.ReadFile("../../doc/reference/run-one.md")
	if unit, err := os.ReadFile("../../dist/failover.service"); err != nil || !strings.Contains(string(page), "```ini\n"+string(unit)+"```") {
		t.Errorf("the page and the unit differ: %v", err)
	}
	for _, word := range []string{"failover", "fail-over", "keepalived"} {
		if out, _ := output(t, "help", word); !strings.Contains(strings.ToLower(strings.SplitN(out, "\n", 2)[0]), "fail-over") {
			t.Errorf("help %s: %s", word, out)
		}
	}
}
