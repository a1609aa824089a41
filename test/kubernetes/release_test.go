package kubernetes

import (
	"os"
	"testing"
)

// Nodes that have no image of Honeyant get the commands that a release puts into the README.
func TestRelease(t *testing.T) {
	published := os.Getenv("HONEYANT_TEST_RELEASE")
	if published == "" {
		t.Skip("pulls published images: run make suite NAME=release-check")
	}
	k := newCluster(t, 3, "docker-registry")
	for _, m := range k.Machines {
		k.separate(m, m.Name)
	}
	k.startControlPlane()
	k.makeImages()
	for _, m := range k.Machines {
		// Only a registry at 127.0.0.1 may do without TLS, so each node gets its own.
		k.spawn(m, "bash", k.repository+"/test/release/serve.sh", published, "sleep", "infinity")
		k.startContainerd(m)
		k.importImages(m, k.Dir+"/busybox.tar", k.Dir+"/busybox-pause.tar")
		k.startKubelet(m)
	}
	k.await("ready nodes", k.onEachNode("True"), "get", "nodes", "-o", `jsonpath={..conditions[?(@.type=="Ready")].status}`)

	k.step(t, "Install", func(t *testing.T) {
		t.Log(k.run(k.n1, "", "sh", "-e", published+"/kubernetes.sh"))
		for _, m := range k.Machines {
			k.until("the example's file on "+m.Name, func() bool {
				_, err := k.try(m, "", "sh", "-c", "grep -rq --include=times UTC /srv/colony/volumes")
				return err == nil
			})
		}
	})
}
