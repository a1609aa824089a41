package container

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/node"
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
	if err = errors.Join(err, <-stopped); err != nil || !again {
		t.Fatalf("%v, %v", again, err)
	}

	// The container is replaced meanwhile.
	ended, end := context.WithCancel(t.Context())
	end()
	ran := false
	run := func(context.Context) error { ran = true; return nil }
	if _, err = supervise(ended, dir, unheard, run); err != nil || ran || !Stopped(dir) {
		t.Fatalf("it has not stayed stopped: %v", err)
	}
	go func() { stopped <- Start(dir) }()
	again, err = supervise(t.Context(), dir, unheard, run)
	if err = errors.Join(err, <-stopped); err != nil || again || !ran {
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
		if _, err = supervise(ended, dir, unheard, nil); err != nil || Stopped(dir) {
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
	if err := Enter(ended, s, unheard); !errors.Is(err, context.Canceled) || node.IsMember(dir) {
		t.Errorf("%v, member: %v", err, node.IsMember(dir))
	}
}

func TestARestoreTakesTheVariablesAndRestartsTheEntryPoint(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("HONEYANT_NAME", "web")
	t.Setenv("HONEYANT_ZONE", "attic")
	dir, waits, restored := t.TempDir(), make(chan struct{}), make(chan error)
	var got node.Place
	go func() {
		<-waits
		restored <- SetUp(t.Context(), node.Place{Dir: dir, Zone: "cellar"}, func(p node.Place) error { got = p; return nil })
	}()
	again, err := supervise(t.Context(), dir, unheard, func(ctx context.Context) error {
		close(waits)
		return awaitRestore(ctx, unheard)
	})
	if err = errors.Join(err, <-restored); err != nil || !again || Stopped(dir) || got.Name != "web" || got.Zone != "cellar" {
		t.Errorf("again %v, stopped %v, %+v, %v", again, Stopped(dir), got, err)
	}
}
