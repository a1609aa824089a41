package upgrade_test

import (
	"context"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
)

// definitions are in the format of 0.6.0. Its commands would need a gateway and systemd.
var definitions = map[string]string{
	"sites/files.colony.test": `{"name":"files.colony.test","dav":"/drive"}`,
	"services/cache":          `{"path":"/cache","port":6379,"command":[],"recipe":"redis","stop_signal":"TERM"}`,
	"passwords/cache":         `{"latest":"the-stored-password"}`,
}

// useSixthLevel stores what format level 6 brought.
func useSixthLevel(m featured) {
	m.write("lazy/file", []byte("lazy"))
	m.OK("policy", "set", m.at("lazy"), "names=lazy")

	m.write("cache/file", nil)
	m.write("drive/album/photo", contentOf("photo", 30_000))
	entries := registry.Client{Call: api.NewClient(m.Dir).Call}
	for key, value := range definitions {
		m.Colony.Must(entries.Put(context.Background(), key, []byte(value)))
	}
	m.OK("user", "add", "anna")
	m.OK("user", "key", "anna", "--bucket", "photos")
	m.OK("user", "folder", "anna", m.at("drive/album"))
	m.OK("share", "add", m.at("drive/album/photo"), "--for", "3650d")
	backUp(m)
	awaitFarCopy(m)
}

func checkSixthLevel(t *testing.T, m featured) {
	for want, command := range map[string][]string{
		"names=lazy":          {"policy", "get", m.at("lazy")},
		"photos":              {"user", "ls", "anna"},
		"drive/album":         {"user", "ls", "anna"},
		"drive/album/photo":   {"share", "ls"},
		"files.colony.test":   {"site", "ls"},
		"16379":               {"service", "ls"},
		"the-stored-password": {"service", "password", m.at("cache")},
	} {
		out := m.OK(command...).Out
		if !strings.Contains(out, want) {
			t.Errorf("%s lacks %q: %s", command, want, out)
		}
	}
}
