package doctor

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
)

func TestADoubtfulSizeIsNamed(t *testing.T) {
	cfg, err := config.Parse(t.TempDir(), "memory = '1Gi'\ncache = '1,500G'")
	if err != nil {
		t.Fatal(err)
	}
	if found := checkSettings(cfg); len(found) != 1 || !strings.Contains(found[0].Text, "honeyant.toml:2: cache") {
		t.Errorf("%+v", found)
	}
}

func TestABrokenSettingsFileIsNamed(t *testing.T) {
	for _, c := range []struct {
		text, says string
		level      Level
	}{
		{"memory = '1Gi'\ncache = \n", "honeyant.toml:2: ", Bad},
		{"down_after = '1s'", "honeyant.toml:1: down_after: 1s is out of range", Bad},
		{strings.Repeat("#\n", 1<<20), "honeyant.toml", Bad},
		{"memmory = '1Gi'", "honeyant.toml:1: memmory", Note},
		{"memory = '1Gi'", "", ""},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(config.Layout(dir).ConfigFile(), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		found := slices.DeleteFunc(Look(t.Context(), dir), func(f Finding) bool { return f.Subject != "settings" })
		if c.says == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || found[0].Level != c.level || !strings.Contains(found[0].Text, c.says) {
			t.Errorf("%.40q: %+v", c.text, found)
		}
	}
}
