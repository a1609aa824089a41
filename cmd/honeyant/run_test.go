package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/cmd/command"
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
	} {
		f := runFlags{one: "/app", stopSignal: "SIGTERM", timeout: time.Minute}
		c.change(&f)
		if _, _, err := f.check(strings.Fields(c.command)); err == nil || program().ExitCode(err) != command.Refused || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v %s: %v", f, c.command, err)
		}
	}
}

func TestTheFailOverPageHasTheUnit(t *testing.T) {
	page, _ := os.ReadFile("../../doc/guides/failover.md")
	if unit, err := os.ReadFile("../../dist/failover.service"); err != nil || !strings.Contains(string(page), "```ini\n"+string(unit)+"```") {
		t.Errorf("the page and the unit differ: %v", err)
	}
	for _, word := range []string{"failover", "fail-over", "keepalived"} {
		if out, _ := output(t, "help", word); !strings.Contains(strings.ToLower(strings.SplitN(out, "\n", 2)[0]), "fail-over") {
			t.Errorf("help %s: %s", word, out)
		}
	}
}
