//go:build linux && !desk

package main

import (
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

func TestEachFieldOfAServiceReachesItsGuard(t *testing.T) {
	t.Setenv(trustedProxies, "chosen")
	dir := t.TempDir()
	s := &spec.Service{Command: []string{"/bin/sh", "-c", "serve"}, User: "3999901:3999902", UID: 3999901, GID: 3999902, Port: 80,
		Up: "up", Down: "down", StopSignal: "INT", StopTimeout: time.Minute, Timeout: 2 * time.Minute}
	want := failover.GuardSpec{Path: "/bin/sh", Args: s.Command, Up: "up", Down: "down", StopSignal: syscall.SIGINT, StopTimeout: time.Minute,
		User:    &syscall.Credential{Uid: 3999901, Gid: 3999902, Groups: []uint32{3999902}},
		UserEnv: []string{"HOME=/", "USER=3999901", "LOGNAME=3999901"}}
	f := flagsOf(dir, s)
	got, err := f.storedCommand(s)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\n got %+v as %+v\nwant %+v as %+v", err, got, got.User, want, want.User)
	}
	if f.one != dir || f.port != s.Port || f.timeout != s.Timeout || !f.stored {
		t.Errorf("the runner's flags: %+v", f)
	}
	s.User = "nobody-has-this-name"
	f = flagsOf(dir, s)
	if got, err := f.storedCommand(s); err == nil {
		t.Errorf("a service whose user is missing would run as %+v", got.User)
	}
}
