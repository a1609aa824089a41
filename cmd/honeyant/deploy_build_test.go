//go:build linux && !desk

package main

import (
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/hosting/controller"
)

func TestAClosedOutputAloneMeansThatThePersonHasGone(t *testing.T) {
	const inChild, lost = "HONEYANT_TEST_READER", 7
	if os.Getenv(inChild) != "" {
		if hasLostReader() {
			os.Exit(lost)
		}
		return
	}
	for _, isClosed := range []bool{false, true} {
		from, to, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer from.Close()
		defer to.Close()
		if isClosed {
			from.Close()
		}
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.Stdout = append(os.Environ(), inChild+"=1"), to
		if err := child.Run(); (child.ProcessState.ExitCode() == lost) != isClosed {
			t.Errorf("closed is %v: %v", isClosed, err)
		}
	}
}

func TestOnlyAnAbandonedCommandStopsWaitingForASlowTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		goOn := func() error { return nil }
		watched, abandoned := stopWaiting(goOn, func() bool { return false }), stopWaiting(goOn, func() bool { return true })
		if watched() != nil || abandoned() != nil {
			t.Error("it stops before the usual trial has ended")
		}
		time.Sleep(controller.ServiceTrial + time.Second)
		if watched() != nil || abandoned() == nil {
			t.Errorf("later, the watched one gives %v, and the abandoned one %v", watched(), abandoned())
		}
	})
}
