package source

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestACarriageReturnInAnIgnoreFile(t *testing.T) {
	for _, text := range []string{
		"*.log\nIcon[\r]\nsecret\n",
		"*.log\r\nIcon[\r]\r\nsecret\r\n",
		"*.log\rIcon[\r]\rsecret",
		"*.log\nIcon\r\r\nsecret\n",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, manifest.IgnoreFile), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		var c Checkout
		if err := c.readIgnoreFile(dir); err != nil {
			t.Errorf("%q: %v", text, err)
		}
		for name, want := range map[string]bool{"a.log": true, "img/Icon\r": true, "secret": true, "src/Icon": false} {
			if c.Excluded.Match(name, false) != want {
				t.Errorf("%q leaves out %q: want %v", text, name, want)
			}
		}
	}
}
