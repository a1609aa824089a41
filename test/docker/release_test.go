package docker_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// A machine with an empty engine runs the commands that a release puts into the README.
func TestRelease(t *testing.T) {
	published := os.Getenv("HONEYANT_TEST_RELEASE")
	if published == "" {
		t.Skip("pulls a published image: run make suite NAME=release-check")
	}
	root, group := engine.Root(t, "release-check"), engine.Group(t)
	c := localcluster.New(t, localcluster.Options{Machines: 1, Namespaces: true})
	serve, err := filepath.Abs("../release/serve.sh")
	c.Must(err)
	m := boot(c.Machines[0], root, group)
	t.Cleanup(m.Kill) // with its engine and containers
	m.awaitEngine()
	m.do(serve, published, "sh", "-ec", `cd /run/app; . "$0"`, filepath.Join(published, "docker.sh"))

	got := m.do("sh", "-ec", `. /run/app/.env
		curl -fsS --retry 60 --retry-delay 1 --retry-connrefused -u "admin:$HONEYANT_PASSWORD" localhost:8080/hello 2>/dev/null`)
	if got != "hello" {
		t.Errorf("the drive has %q", got)
	}
}
