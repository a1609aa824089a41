package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestAddWarnsOfADriveThatServesTooMuch(t *testing.T) {
	t.Setenv(phpfpm.Variable, "/unused")
	mounts := []proc.Mount{{Point: "/c", Type: "fuse.honeyant"}}
	for dir, want := range map[string]string{"/c": "all files", "/c/web": ""} {
		drive := server.Addition{Site: []string{"b.test"}, Dav: dir, S3: dir}
		got := warnings([]server.Addition{drive}, mounts)
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("a drive of %s: %q", dir, got)
		}
	}
}
