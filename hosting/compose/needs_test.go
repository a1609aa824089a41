package compose

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

func TestWhatAMachineLacksForAProjectIsFound(t *testing.T) {
	overlayEngine(t, "")
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	taken := fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
	inUse := "the port " + taken + ", which another program has"
	for entry, want := range map[string]string{
		`ports: ["127.0.0.1:PORT:80/tcp"]`:               inUse,
		`ports: [{published: PORT, target: 80}]`:         inUse,
		`ports: [PORT, "127.0.0.1::80", "PORT:53/udp"]`:  "",
		`devices: ["/dev/none:/d", {source: /dev/null}]`: "the device /dev/none, which is missing",
		`networks: {theirs: null, own: null}`:            "the external network proxy, which is missing",
	} {
		text := "name: app\nnetworks: {own: null, theirs: {external: true, name: proxy}}\nservices: {web: {" + entry + "}}"
		config, err := (&Line{}).decode([]byte(strings.ReplaceAll(text, "PORT", taken)))
		must(t, err)
		if got := strings.Join(config.Unmet(t.Context()), "; "); got != want {
			t.Errorf("%s: %q", entry, got)
		}
	}
}
