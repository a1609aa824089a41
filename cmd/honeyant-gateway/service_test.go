package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestRightsOfTheService(t *testing.T) {
	mounts := []proc.Mount{{Point: "/", Type: "ext4"}, {Point: "/srv/colony", Type: "fuse.honeyant"}, {Point: "/all", Type: "fuse.honeyant"}}
	all := []server.Addition{{Root: "/www"}, {Dav: "/srv/colony/a", S3: "/allotment", Terminal: "anna"}, {SFTP: `/a "b" 5%`}}
	dirs := writable(all, mounts)
	if want := []string{`/a "b" 5%`, "/all", "/allotment", "/srv"}; !slices.Equal(dirs, want) || writable(nil, mounts) != nil {
		t.Errorf("it may write to %q, want %q", dirs, want)
	}
	root := t.TempDir()
	if err := dist.AllowGateway(root, dirs, capabilitiesFor(all, true)); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(root + "/etc/systemd/system/honeyant-gateway.service.d/added.conf")
	for _, want := range []string{"\nReadWritePaths=\"-/a \\\"b\\\" 5%%\"\n", " CAP_DAC_OVERRIDE ", " CAP_SETUID "} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the drop-in lacks %q: %v\n%s", want, err, text)
		}
	}
	if service("systemd").check([]server.Addition{{Root: "/tmp/www"}}) == nil {
		t.Error("a directory that the service cannot see is accepted")
	}
}
