package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAHugeConfigurationIsRefusedAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "Caddyfile")
	if err := os.WriteFile(file, make([]byte, maxConfig+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Check(Source{File: file}); err == nil || !strings.Contains(err.Error(), "2 MiB") {
		t.Error(err)
	}
}

func TestLargeHeapsGetLessHeadroom(t *testing.T) {
	for live, want := range map[uint64]int{0: mostGCPercent, headroom: 100, 1 << 30: leastGCPercent} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d bytes: GOGC %d, want %d", live, got, want)
		}
	}
}
