//go:build linux && !desk

package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestGatewayIsFoundBesideOrInThePath(t *testing.T) {
	beside, packaged := t.TempDir(), t.TempDir()
	t.Setenv("PATH", packaged)
	if path, err := findGateway(beside); err == nil {
		t.Errorf("found %s", path)
	}
	for _, dir := range []string{packaged, beside} {
		want := filepath.Join(dir, gatewayProgram)
		if err := os.WriteFile(want, nil, 0o755); err != nil {
			t.Fatal(err)
		}
		if got, err := findGateway(beside); got != want {
			t.Errorf("found %q, %v; want %s", got, err, want)
		}
	}
}
