package fuse_test

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

func TestProgramThatRunsElsewhereIsBusy(t *testing.T) {
	d := serve(t, 2)
	here, there := d.paths[0], d.paths[1]
	program, err := os.ReadFile("/bin/sleep")
	succeed(t, err, os.WriteFile(here+"/sleep", program, 0o755), os.WriteFile(here+"/script", []byte("#!/bin/sh\n"), 0o755))
	running := exec.Command(there+"/sleep", "600")
	succeed(t, running.Start())
	defer running.Process.Kill()
	for how, change := range map[string]func() error{
		"overwrite": func() error { return os.WriteFile(here+"/sleep", program, 0o755) },
		"write":     func() error { return openAs(0, here+"/sleep", unix.O_WRONLY) },
		"truncate":  func() error { return os.Truncate(here+"/sleep", 1) },
	} {
		if err := change(); !errors.Is(err, unix.ETXTBSY) {
			t.Errorf("%s: %v", how, err)
		}
	}
	if got, err := os.ReadFile(there + "/sleep"); string(got) != string(program) {
		t.Errorf("the program has %d of its %d bytes: %v", len(got), len(program), err)
	}

	openFor(t, there+"/script", os.O_RDONLY)
	succeed(t, os.WriteFile(here+"/script", []byte("#!/bin/sh\ntrue\n"), 0o755))

	succeed(t, running.Process.Kill())
	_ = running.Wait() // it was killed
	until(t, "the program can be overwritten", func() bool {
		err := os.WriteFile(here+"/sleep", program, 0o755)
		t.Log("after its end:", err)
		return err == nil
	})
}
