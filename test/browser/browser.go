// Package browser shows pages to tests in headless Chromium and Firefox.
package browser

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Open runs the browser without a window on an address, for 15 s of the page's own time, and
// returns the page as it became and what its console said. It skips the test in short runs, and
// where there is no browser.
func Open(t testing.TB, url string, flags ...string) (dom string, console []string) {
	t.Helper()
	cmd := chromium(t, slices.Concat([]string{"--virtual-time-budget=15000"}, flags, []string{url})...)
	var out, said strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		t.Fatalf("chromium: %v: %s", err, said.String())
	}
	for line := range strings.Lines(said.String()) {
		if strings.Contains(line, "CONSOLE") {
			console = append(console, strings.TrimSpace(line))
		}
	}
	return out.String(), console
}

// chromium returns the command for a browser with a new profile, or skips the test.
func chromium(t testing.TB, flags ...string) *exec.Cmd {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a browser: make suite NAME=browser")
	}
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("chromium is not installed: honeyant doctor --pkg chromium, or apt-get install chromium")
	}
	profile := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "chromium", append(headless(profile), flags...)...)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	return cmd
}

// headless returns the flags of every Chromium.
func headless(profile string) []string {
	return []string{"--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-dev-shm-usage", "--disable-background-networking", "--hide-scrollbars",
		"--enable-logging=stderr", "--user-data-dir=" + profile}
}
