package gateway_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// The simulated tests of status play the gateways. This one shows that real ones say the same.
func TestStatusOfRealGateways(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a, b := member{c.Machines[0], t}, member{c.Machines[1], t}
	await := func(want string) {
		t.Helper()
		var said string
		defer func() { t.Log(said) }()
		c.Until(2*time.Minute, want, func() bool {
			r, _ := a.Call(localcluster.CallLimit, "status")
			said = r.Out
			return strings.Contains(strings.Join(strings.Fields(said), " "), want)
		})
	}
	check(t, os.Mkdir(a.Mount+"/www", 0o755))
	a.serve()
	a.OK("site", "add", "localhost:8443", "--internal", "--root", a.Mount+"/www")
	await("But 1 site may not.")
	a.says(0, "visitors reach no gateway for these sites: localhost:8443", "node", "drain", "n1", "--yes", "--no-wait")
	a.OK("node", "drain", "n1", "--undo")
	second := b.serve()
	await("The sites would survive that too.")

	check(t, second.Kill())
	a.OK("site", "add", ":8080", "--to", "http://127.0.0.1:8099") // nothing listens there
	await("The gateway on n2 does not run.")
	a.says(0, "The site :8080 is down. On n1: it answers 502", "status")
}
