package docker_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// A container with the consent serves the colony's sites, without a site of its own and beside one.
func TestImageServesTheColonysSites(t *testing.T) {
	built := os.Getenv("HONEYANT_TEST_IMAGE")
	if built == "" {
		t.Skip("runs the image: run make suite NAME=container")
	}
	root, group := engine.Root(t, "container"), engine.Group(t)
	c := localcluster.New(t, localcluster.Options{Machines: 1, Namespaces: true})
	m := boot(c.Machines[0], root, group)
	m.do("cp", filepath.Join(built, "compose.yaml"), "/run/app")
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := m.shell("timeout 20 docker-compose logs --no-color --tail 25")
			t.Log(log)
		}
		m.Kill()
	})
	b := &boxes{site: site{T: t, colony: c, one: m}}
	m.awaitEngine()
	m.docker("load -i " + filepath.Join(built, "honeyant-image-"+runtime.GOARCH+".tar"))

	b.up(m, "ALLOW=sites SITE=")
	b.await(m, "mountpoint /srv/colony && "+inside+"site ls", "no site")
	b.sh(m, "mkdir /srv/colony/www; echo honey >/srv/colony/www/index.html")
	b.sh(m, inside+"site add :8081 --root /srv/colony/www")
	b.sh(m, inside+"site add localhost:8443 --internal --dav /srv/colony/files --anonymous write")
	const uses = "curl -fsSk -o /dev/null -T compose.yaml https://localhost:8443/up && curl -fsS localhost:8081"
	b.want("the sites", b.sh(m, uses), "honey")

	b.up(m, "")
	b.await(m, drive+"localhost:8080/www/index.html", "honey")
	b.await(m, uses, "honey")
	b.sh(m, inside+"node deny sites")
	b.await(m, "curl -s localhost:8081 || echo closed", "closed")
}
