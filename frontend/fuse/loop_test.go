package fuse_test

import (
	"bytes"
	"os"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/frontend/fuse/uring"
	"github.com/honeyant/honeyant/volume"
	"github.com/honeyant/honeyant/volume/volumetest"
)

// A mount that ends with its daemon has the request loop of all others, and leaves the kernel's
// parameter alone.
func TestMountWithoutHolderHasTheSameLoop(t *testing.T) {
	needFuse(t)
	before, _ := os.ReadFile(uring.Parameter) // an older kernel has none
	v := volumetest.NewCluster(t, 3, 1<<30).Open(t, func(*volume.Options) {})
	m, err := fuse.NewMount(t.Context(), fuse.New(v, fuse.Options{}), t.TempDir(), fuse.MountOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if after, _ := os.ReadFile(uring.Parameter); m.Transport() != fuse.TransportDev || m.CanLeave() || !bytes.Equal(before, after) {
		t.Fatalf("transport %s, can leave: %v; the parameter was %q, and is %q", m.Transport(), m.CanLeave(), before, after)
	}
	until(t, "the daemon's own loop runs", func() bool {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder cannot fail
		return strings.Contains(stacks.String(), "frontend/fuse.(*server).loop")
	})
}
