package doctor

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/config"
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
