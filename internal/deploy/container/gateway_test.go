package container

import (
	"strings"
	"testing"
)

func TestTheUserSeesTheDashboard(t *testing.T) {
	g := gateway{sites: []string{":8080"}, root: "/srv/colony", user: "anna"}
	if text := string(g.caddyfile()); !strings.Contains(text, "dav \"/srv/colony\" {\n\t\tadmins \"anna\"\n") {
		t.Error(text)
	}
}
