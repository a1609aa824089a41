package systemd_test

import (
	"fmt"
	"os"
	"testing"
)

// TestGuideToCompose types the runs of the page on Compose files. They need machines with Docker,
// which those of TestGuideRuns lack.
func TestGuideToCompose(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "guides" {
		t.Skip("boots systemd in containers: run make suite NAME=guides")
	}
	s, dir := newSurvival(t, ""), t.TempDir()
	s.machines[0].awaitSpareMachine()
	check(t, os.Mkdir(dir+"/shop", 0o755))
	check(t, os.WriteFile(dir+"/shop/compose.yaml", fmt.Appendf(nil, composeFile, s.image), 0o644))
	page := document(t, "doc/guides/app-containers.md")
	if len(shownRuns(page)) == 0 {
		t.Fatal("the page shows no run")
	}
	s.typeRuns(t, dir, page)
}
