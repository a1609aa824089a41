package container

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

var unheard = slog.New(slog.DiscardHandler)

func TestAStoppedDaemonLeavesItsDirectoryUntilItIsStarted(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dir := t.TempDir()
	runs, stopped := make(chan struct{}), make(chan error)
	go func() {
		<-runs
		stopped <- Stop(t.Context(), dir)
	}()
	again, err := supervise(t.Context(), dir, unheard, func(ctx context.Context) error {
		d, err := config.OpenDir(dir)
		if err != nil {
			return err
		}
		close(runs)
		select {
		case <-ctx.Done():
		case <-stopped:
			t.Fatal("Stop has not waited")
		}
		return d.Close()
	})
	err = errors.Join(err, <-stopped)
	if err != nil || !again {
		t.Fatalf("%v, %v", again, err)
	}

	// The container is replaced meanwhile.
	ended, end := context.WithCancel(t.Context())
	end()
	ran := false
	run := func(context.Context) error { ran = true; return nil }
	_, err = supervise(ended, dir, unheard, run)
	if err != nil || ran || !Stopped(dir) {
		t.Fatalf("it has not stayed stopped: %v", err)
	}
	go func() { stopped <- Start(dir) }()
	again, err = supervise(t.Context(), dir, unheard, run)
	err = errors.Join(err, <-stopped)
	if err != nil || again || !ran {
		t.Errorf("again %v, ran %v, %v", again, ran, err)
	}
}

func TestOnlyAnErrorThatNeedsAPersonKeepsTheDaemonStopped(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for cause, stays := range map[error]bool{config.ErrRemoved: true, errors.New("the port is taken"): false} {
		dir := t.TempDir()
		again, err := supervise(t.Context(), dir, unheard, func(context.Context) error { return cause })
		if again || !errors.Is(err, cause) || stays != (Refusal(dir) == cause.Error()) {
			t.Errorf("%v: again %v, %v, refusal %q", cause, again, err, Refusal(dir))
		}
		ended, end := context.WithCancel(t.Context())
		end()
		_, err = supervise(ended, dir, unheard, nil)
		if err != nil || Stopped(dir) {
			t.Errorf("%v: the next container would not try again: %v", cause, err)
		}
	}
}

func TestAMachineThatAwaitsARestoreCreatesNoColony(t *testing.T) {
	dir := t.TempDir()
	s, err := Read(dir, []string{"HONEYANT_RESTORE=yes", "HONEYANT_ADVERTISE=127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	err = Enter(ended, s, unheard)
	if !errors.Is(err, context.Canceled) || daemon.IsMember(dir) {
		t.Errorf("%v, member: %v", err, daemon.IsMember(dir))
	}
}

// unsetSettings hides the variables of the test suites, which a new machine refuses as unknown.
func unsetSettings(t *testing.T) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, prefix) {
			t.Setenv(name, "") // brings the value back after the test
			os.Unsetenv(name)
		}
	}
}

func TestARestoreTakesTheVariablesAndRestartsTheEntryPoint(t *testing.T) {
	unsetSettings(t)
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("HONEYANT_NAME", "web")
	t.Setenv("HONEYANT_ZONE", "attic")
	dir, waits, restored := t.TempDir(), make(chan struct{}), make(chan error)
	var got daemon.NodeOptions
	waiting, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	go func() {
		<-waits
		err := SetUp(t.Context(), daemon.NodeOptions{Dir: dir, Zone: "cellar"}, func(p daemon.NodeOptions) error { got = p; return nil })
		if err != nil {
			giveUp()
		}
		restored <- err
	}()
	again, err := supervise(waiting, dir, unheard, func(ctx context.Context) error {
		close(waits)
		return awaitRestore(ctx, unheard)
	})
	err = errors.Join(err, <-restored)
	if err != nil || !again || Stopped(dir) || got.Name != "web" || got.Zone != "cellar" {
		t.Errorf("again %v, stopped %v, %+v, %v", again, Stopped(dir), got, err)
	}
}

func TestAFailedRejoinCreatesNoColony(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	dir := t.TempDir()
	layout := config.Layout(dir)
	err := errors.Join(os.WriteFile(layout.RemovedFile(), nil, 0o600), os.WriteFile(layout.MapFile(), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	_, err = daemon.SetAsideRemoved(dir) // the first step of `honeyant join`
	if err != nil {
		t.Fatal(err)
	}
	s, err := Read(dir, []string{"HONEYANT_ADVERTISE=127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	err = Enter(t.Context(), s, unheard)
	if !daemon.Lasting(err) || daemon.IsMember(dir) {
		t.Errorf("%v, member: %v", err, daemon.IsMember(dir))
	}
}

func TestARestoreInAPodTakesTheSecretsKeyAndAShortName(t *testing.T) {
	unsetSettings(t)
	long := strings.Repeat("n", 100)
	for name, value := range map[string]string{"TMPDIR": t.TempDir(), "HONEYANT_IMAGE": "yes", "KUBERNETES_SERVICE_HOST": "127.0.0.1", "HONEYANT_NAME": long} {
		t.Setenv(name, value)
	}
	var got daemon.NodeOptions
	err := SetUp(t.Context(), daemon.NodeOptions{Dir: t.TempDir()}, func(p daemon.NodeOptions) error { got = p; return nil })
	if err != nil || got.Name != kubeapi.MemberName(long) {
		t.Errorf("%+v, %v", got, err)
	}
	key := filepath.Join(t.TempDir(), "key")
	if slices.Contains(podVariables(key), "HONEYANT_KEY_FILE="+key) {
		t.Error("a pod without the Secret has a key")
	}
	err = os.WriteFile(key, nil, 0o400)
	if !slices.Contains(podVariables(key), "HONEYANT_KEY_FILE="+key) {
		t.Errorf("the restored disk would not be encrypted: %v", err)
	}
}
