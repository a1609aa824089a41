package fleet

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSocketsFitOnAMac(t *testing.T) {
	t.Setenv("TMPDIR", "/var/folders/zz/"+strings.Repeat("z", 30)+"/T/")
	s, err := newSSH(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close(nil)
	if n := len(s.sockets) + 41 + 17; n > 103 {
		t.Errorf("a socket in %s has %d bytes", s.sockets, n)
	}
}

func TestADeskBuildsWhatItLacks(t *testing.T) {
	own, _ := os.Executable()
	var built []string
	f, err := newFleet(Options{Hosts: []string{"a", "b", "c"}, SSH: []string{"false"}, Program: own,
		Build: func(_ context.Context, name, arch string) (string, error) {
			built = append(built, name+" "+arch)
			return own, nil
		}})
	if err != nil || len(f.programs) > 0 {
		t.Fatalf("it would install itself, or failed: %v", err)
	}
	f.hosts[0].arch, f.hosts[1].arch, f.hosts[2].arch = "arm64", "arm64", "amd64"
	err = f.provide(t.Context(), func(h *host) bool { return h.name != "c" })
	if err != nil || !slices.Equal(built, []string{"honeyant arm64"}) {
		t.Errorf("built %q: %v", built, err)
	}
}
