package docker_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
	"github.com/honeyant/honeyant/test/internal/shown"
)

// driverPage types the runs of the page on the volume driver.
func (s *site) driverPage() {
	all := []*machine{s.one, s.two, s.three}
	for _, m := range all {
		m.docker("tag box busybox")
	}
	shown.Type(s.T, "../../doc/access/docker.md", func(r shown.Run) string {
		return all[r.Machine-1].do("sh", "-ec", r.Command)
	})
	s.one.docker("volume rm notes")
}

// A machine with an empty engine types the runs of the page on containers, with the defaults.
func TestImageFollowsItsPage(t *testing.T) {
	built := os.Getenv("HONEYANT_TEST_IMAGE")
	if built == "" || composePlugin == "" {
		t.Skip("runs the image with docker compose: run make suite NAME=container")
	}
	root, group := engine.Root(t, "container"), engine.Group(t)
	c := localcluster.New(t, localcluster.Options{Machines: 1, Namespaces: true})
	m := boot(c.Machines[0], root, group)
	t.Cleanup(m.Kill) // with its engine and containers
	m.do("hostname", "web1")
	m.do("cp", filepath.Join(built, "compose.yaml"), filepath.Join(built, "honeyant-image-"+runtime.GOARCH+".tar"), "/run/app")
	m.awaitEngine()
	shown.Type(t, "../../"+page, func(r shown.Run) string {
		return m.do("sh", "-ec", "cd /run/app\n"+strings.ReplaceAll(r.Command, "amd64", runtime.GOARCH))
	})
}
