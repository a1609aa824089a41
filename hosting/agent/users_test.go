//go:build linux && !desk

package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

func TestMain(m *testing.M) {
	if err := isolationtest.RunEnvelope(); err != nil {
		panic(err)
	}
	if os.Args[len(os.Args)-1] != failover.GuardArgument {
		os.Exit(m.Run())
	}
	if err := failover.GuardMain(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func TestJobsAndWorkersHaveTheApplicationsUserAndIsolation(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	for _, kind := range []spec.AppKind{spec.CommandApp, spec.PHPApp, spec.StaticApp} {
		store, _ := isolationtest.Deploy(t, kind)
		m := JobMachine{NodeDir: isolationtest.NodeDir, Self: 1, Mount: isolationtest.Mount}
		m.Colony.Call = func(ctx context.Context, method string, params, result any) error {
			if method == string(spec.ServiceOwnerMethod) {
				*result.(*honeyant.NodeID) = m.Self
				return nil
			}
			return store.Call(ctx, method, params, result)
		}
		for _, isWorker := range []bool{false, true} {
			runProbe(t, &m, spec.JobID{App: isolationtest.App, Name: "mail", Worker: isWorker})
			if got := isolationtest.Seen(t); got != isolationtest.Isolated {
				t.Errorf("%s, worker %t: %s", kind, isWorker, got)
			}
		}
	}
}

func runProbe(t *testing.T, m *JobMachine, id spec.JobID) {
	t.Helper()
	live, unlisted := spec.ListLiveApps(t.Context(), m.Colony)
	lock, err := failover.TakeLock(t.Context(), t.TempDir()+"/lock", nil)
	if err := errors.Join(unlisted, err); err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	start, lack := m.prepare(t.Context(), live[id.App], &spec.Job{JobID: id, Command: []string{"sh", "-c", isolationtest.Probe}}, lock)
	if lack != nil {
		t.Fatal(lack.Text)
	}
	p, err := start(time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if out := <-p.Ended(); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
}

func TestTheRunnersOfAnApplicationAreInItsSlice(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	const setting = "Slice=colony-70001.slice"
	flags := isolationtest.FakeSystemd(t)
	colony, release := isolationtest.Deploy(t, spec.CommandApp)
	l := JobLauncher{Colony: colony, Program: "/bin/honeyant", Machine: func() string { return "a" }, Mount: func() string { return isolationtest.Mount }}
	for _, isWorker := range []bool{false, true} {
		if lack := l.Launch(t.Context(), spec.JobID{App: release.App, Name: "mail", Worker: isWorker}); lack != nil || !slices.Contains(flags(), "--property="+setting) {
			t.Errorf("worker %t: %q, %v", isWorker, flags(), lack)
		}
	}
	live, err := spec.ListLiveApps(t.Context(), colony)
	if err != nil {
		t.Fatal(err)
	}
	if unit := (&Systemd{Program: l.Program}).text(isolationtest.Mount, live[release.App].Service); !strings.Contains(unit, "\n"+setting+"\n") {
		t.Errorf("the unit of its command:\n%s", unit)
	}
}

func TestEachPoolHasItsOwnUserAndItsIsolation(t *testing.T) {
	dir := t.TempDir()
	var calls []string
	var made []uint32
	p := NewPools(&Systemd{Dir: dir, Systemctl: func(_ context.Context, args ...string) (string, error) {
		calls = append(calls, args[0]+" "+args[len(args)-1])
		return "", nil
	}})
	p.dir, p.etc = dir, dir
	p.program = func() (string, error) { return dir + "/fpm", nil }
	p.ensure = func(_ context.Context, id uint32) error {
		made = append(made, id)
		return nil
	}
	if err := p.keep(t.Context(), []uint32{70001, 70002}); err != nil || !slices.Equal(made, []uint32{70001, 70002}) {
		t.Fatalf("it has made the users %v: %v", made, err)
	}
	for file, lines := range map[string][]string{
		"70001.conf":            {"user = colony-70001", "group = colony-70001", "listen = " + dir + "/70001.sock", "listen.owner = root", "listen.mode = 0600"},
		"70002.conf":            {"user = colony-70002", "group = colony-70002", "listen = " + dir + "/70002.sock"},
		"honeyant-php@.service": {"PrivateTmp=yes", "Slice=colony-%i.slice", "OOMScoreAdjust=300", "EnvironmentFile=-" + dir + "/%i.env"},
	} {
		text, err := os.ReadFile(dir + "/" + file)
		for _, line := range lines {
			if !strings.Contains(string(text), "\n"+line+"\n") {
				t.Errorf("%s lacks %q: %v", file, line, err)
			}
		}
	}
	err := p.keep(t.Context(), []uint32{70002})
	want := []string{"restart honeyant-php@70001.service", "restart honeyant-php@70002.service", "stop honeyant-php@70001.service"}
	if err != nil || !slices.Equal(calls[1:], want) {
		t.Errorf("systemd was told %q: %v", calls, err)
	}
}
