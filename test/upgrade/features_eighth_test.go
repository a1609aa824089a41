package upgrade_test

import (
	"os"
	"testing"
)

// useEighthLevel stores what format level 8 brought, as far as it needs no systemd.
// TestStoredApplications in test/systemd has databases and containers.
func useEighthLevel(m featured) {
	first := tree{"index.php": "first", "media/logo": "first", "prices/list": "first", "notes/plan": "first", ".env": "KEY=first\n"}
	deploy(m, "wiki", first, "--php", "--site", "wiki.colony.test", "--dotenv", "--data", "media", "--code", "prices", "--exclude", "notes/")
	m.write("apps/wiki/media/upload", []byte("uploaded"))
	m.write("apps/wiki/prices/list", []byte("edited"))
	backUp(m)
	awaitFarCopy(m)
}

// checkEighthLevel names no path, so the stored flags decide about each.
func checkEighthLevel(t *testing.T, m featured) {
	checkApp(t, m, "wiki", "after the conversion", tree{".env": "KEY=first\n", "index.php": "first"})
	if info, err := os.Lstat(m.at("apps/wiki/.env")); err != nil || info.Mode().IsRegular() {
		t.Errorf("the .env is still in clear: %v", err)
	}
	second := tree{"index.php": "second", "media/logo": "second", "prices/list": "second", "notes/plan": "second", ".env": "KEY=second\n"}
	deploy(m, "wiki", second, "--changed", "replace")
	checkApp(t, m, "wiki", "after the next deploy", tree{
		"index.php": "second", "prices/list": "second", ".env": "KEY=second\n",
		"media/logo": "first", "media/upload": "uploaded", "notes/plan": absent,
	})
}
