package agent

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestPoolsFollowTheSitesAndTheMachinesPHP(t *testing.T) {
	dir := t.TempDir()
	var verbs []string
	var lack error
	systemd := &Systemd{Dir: dir, Systemctl: func(_ context.Context, args ...string) (string, error) {
		verbs = append(verbs, args[0])
		return "", nil
	}}
	daemon := func() *Pools {
		p := NewPools(systemd)
		p.dir, p.etc = dir, dir
		p.program = func() (string, error) { return dir + "/fpm", nil }
		p.ensure = func(context.Context, uint32) error { return lack }
		return p
	}
	p := daemon()
	keep := func(want, problem string, ids ...uint32) {
		t.Helper()
		verbs = nil
		err := p.keep(t.Context(), ids)
		told, _ := os.ReadFile(dir + "/70001.problem")
		if got := strings.Join(verbs, " "); err != nil || got != want || string(told) != problem {
			t.Fatalf("got %q and %q, want %q and %q: %v", got, told, want, problem, err)
		}
	}
	keep("", "")
	lack = errors.New("the ID is taken")
	keep("daemon-reload", "the ID is taken", 70001)
	lack = nil
	keep("restart", "", 70001)
	keep("", "", 70001)
	p = daemon()
	keep("daemon-reload start", "", 70001)
	if err := os.WriteFile(dir+"/php.ini", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	keep("restart", "", 70001)
	p = daemon()
	keep("stop", "")
	keep("", "")
}

func TestAnApplicationsPoolRunsOnlyBehindItsGate(t *testing.T) {
	dir := t.TempDir()
	var verbs []string
	p := NewPools(&Systemd{Dir: dir, Systemctl: func(_ context.Context, args ...string) (string, error) {
		verbs = append(verbs, args[0])
		return "", nil
	}})
	p.dir, p.etc, p.held = dir, dir, []uint32{70001}
	p.program = func() (string, error) { return dir + "/fpm", nil }
	p.ensure = func(context.Context, uint32) error { return nil }
	does := func(want string, err error) {
		t.Helper()
		err = errors.Join(err, p.keep(t.Context(), nil))
		if got := strings.Join(verbs, " "); err != nil || got != want {
			t.Fatalf("got %q, want %q: %v", got, want, err)
		}
		verbs = nil
	}
	env := map[string]string{"KEY": "a\n\"$b\\", "EMPTY": "", "x]\nuser": "root"}
	does("", nil)
	does("daemon-reload restart", p.StartApp(t.Context(), 70001, env))
	settings, _ := os.ReadFile(dir + "/70001.conf")
	values, _ := os.ReadFile(dir + "/70001.env")
	info, err := os.Stat(dir + "/70001.env")
	if err != nil || info.Mode() != 0o600 || string(values) != "HONEYANT_VALUE_0=\"\"\nHONEYANT_VALUE_1=\"a\n\\\"\\$b\\\\\"\n" {
		t.Errorf("the values are %q: %v", values, err)
	}
	if !strings.Contains(string(settings), "env['KEY'] = '$HONEYANT_VALUE_1'\n") || strings.Contains(string(settings), "x]") {
		t.Errorf("the settings are %q", settings)
	}
	does("stop", p.StopApp(t.Context(), 70001))
	does("start", p.StartApp(t.Context(), 70001, env))
	does("restart", p.StartApp(t.Context(), 70001, map[string]string{"KEY": "other", "EMPTY": ""}))
	p.held = nil
	does("stop stop", p.StopApp(t.Context(), 70001))
	if _, err := os.Stat(dir + "/70001.env"); err == nil {
		t.Error("the values outlast the application")
	}
}
