package namespaces_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// Root on a client deletes all files. The snapshot and the trash stay.
func TestAClientLeavesAWayBack(t *testing.T) {
	c := newColony(t, plan{machines: 2, later: 1})
	server, web := c.Machines[0], c.Machines[1]
	var token struct{ Join api.Join }
	server.JSON(&token, "token", "create", "--client")
	web.Join(token.Join)
	web.OK("mount", web.Mount)
	site := tree(web, "site", 4, 1<<20)
	site.whole(t, server)
	server.OK("snapshot", "create", server.Mount, "--name", "before")
	for _, line := range []string{"why " + web.Mount, "policy get " + web.Mount, "snapshot ls", "trash ls", "backup ls"} {
		web.OK(strings.Fields(line)...)
	}
	if out := web.OK("node", "ls").Out; !strings.Contains(out, "none (client)") {
		t.Errorf("node ls prints:\n%s", out)
	}

	c.Must(os.RemoveAll(filepath.Join(web.Mount, "site")))
	for _, line := range []string{"snapshot rm before --yes", "trash empty --yes", "backup now", "alerts set webhook=off", "token create"} {
		r, err := web.Call(localcluster.CallLimit, strings.Fields(line)...)
		if err != nil || r.Code == 0 || !strings.Contains(r.Errs, "a client only uses files") {
			t.Errorf("%s: %+v, %v", line, r, err)
		}
	}
	server.OK("trash", "restore", filepath.Join(server.Mount, "site"))
	site.whole(t, web)
	if log, err := os.ReadFile(web.Log); err != nil || strings.Contains(string(log), "a client only") {
		t.Errorf("the client's log has refusals, %v:\n%s", err, log)
	}
}
