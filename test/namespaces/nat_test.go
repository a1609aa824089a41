package namespaces_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// TestBehindNAT: two of three machines are behind routers that masquerade. They store, vote and
// read each other's files, also after their relay was killed.
func TestBehindNAT(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long: run it without -short")
	}
	c := &colony{localcluster.Start(t, localcluster.Options{Namespaces: true, NAT: 2}), t}
	relay, home, office := c.Machines[0], c.Machines[1], c.Machines[2]
	settled := func() {
		t.Helper()
		var s api.Status
		defer func() { t.Logf("%s %q %v", s.Headline, s.Summary, s.Paths) }()
		c.Until(2*time.Minute, "a colony that lacks only a second relay", func() bool {
			if s, _ = office.Status(); s.CanLose > 0 {
				t.Fatal("status says that the relay can fail")
			}
			return s.Health == "ok" && s.BesidesRelays == 1 && s.Chunks.UnderReplicated == 0 &&
				fmt.Sprint(s.Paths) == "[{n2 n1 outbound []} {n3 n1 outbound []} {n2 n3 relay [n1]}]"
		})
	}
	settled()
	if out := home.OK("status").Out; !strings.Contains(out, "n2 and n3: relayed by n1") || !strings.Contains(out, "n1 is the only relay") {
		t.Errorf("status prints:\n%s", out)
	}
	home.OK("policy", "set", home.Mount, "copies=3") // so each chunk crosses the relay
	tree(home, "before", 4, 2<<20).whole(t, office)

	relay.Signal(syscall.SIGKILL)
	relay.Exited(time.Minute)
	relay.Start()
	settled()
	tree(office, "after", 4, 2<<20).whole(t, home)

	var token struct{ Join api.Join }
	relay.JSON(&token, "token", "create")
	out, err := home.Command(t.Context(), home.Program, "join", token.Join.Address, "--token", token.Join.Token, "--dir", t.TempDir(), "--listen", ":7269").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--advertise nat") {
		t.Errorf("a join by hand: %v\n%s", err, out)
	}
}
