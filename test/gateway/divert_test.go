package gateway_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func TestACutOffGatewaySendsItsVisitorsAway(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	t.Parallel()
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a, cut := member{c.Machines[0], t}, member{c.Machines[2], t}
	for _, m := range []member{a, cut} {
		check(t, os.Mkdir(m.home(), 0o700))
		check(t, os.WriteFile(m.home()+"/Caddyfile", []byte(":9000 {\n\trespond own\n}\n"), 0o600))
		m.serve()
	}
	www := a.Mount + "/www"
	// A few lookups make the mount cache the listing of www, but not that of a directory below.
	check(t, os.MkdirAll(www+"/unread", 0o755))
	check(t, os.WriteFile(www+"/index.html", []byte("honey"), 0o644))
	const alone, beside, besideOwn, proxied = "http://www.test:8080", "http://www.test:8081", "http://www.test:9000", "http://app.test:8081"
	// A search for hidden files would cache the directory, which then knows a missing name.
	a.OK("site", "add", alone, beside, besideOwn, "--root", www, "--private", "publish")
	a.OK("site", "add", proxied, "--to", "http://127.0.0.1:9000")
	ask := func(url string) string {
		out, _ := cut.output("curl", "-s", "--noproxy", "*", "--connect-to", "::"+cut.address()+":", "-m", "60", "-w", " %{http_code} exit %{exitcode} retry %header{retry-after}", url)
		return out
	}
	c.Until(time.Minute, "a gateway that knows of the other", func() bool {
		_, err := os.Stat(cut.home() + "/colony/has-other-gateways")
		return err == nil && strings.HasPrefix(ask(alone), "honey 200")
	})
	for _, lost := range []bool{true, false} {
		cut.Lose(c.Machines[0], lost)
		cut.Lose(c.Machines[1], lost)
		want := map[string]string{alone: "honey 200", beside: "honey 200", proxied: "own 200"}
		if lost {
			if got := ask(alone + "/unread/never-seen"); !strings.Contains(got, " 503 ") {
				t.Errorf("a visitor right after the cut: %s", got)
			}
			want[alone], want[beside], want[besideOwn] = " 000 exit 7", "503 exit 0 retry 5", "503 exit 0 retry 5"
		}
		for url, text := range want {
			took := c.Until(2*time.Minute, text+" at "+url, func() bool { return strings.Contains(ask(url), text) })
			t.Logf("%s after %v: %s", url, took, ask(url))
		}
	}
}
