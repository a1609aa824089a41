package fuse

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// An overlayfs with a layer on the mount is found by what it says of itself; a relative directory
// may be one.
func TestLayersBelow(t *testing.T) {
	points := []string{"/srv/colony"}
	for options, want := range map[string]bool{
		"rw,lowerdir=/a:/b,upperdir=/srv/colony/docker/1/diff,workdir=/c":   true,
		"rw,lowerdir=/a:/srv/colony/docker/2,upperdir=/var/x,workdir=/c":    true,
		"rw,lowerdir+=/srv/colony,datadir+=/d":                              true,
		"rw,lowerdir=/a::/srv/colony/data,upperdir=/var/x,workdir=/c":       true,
		"rw,lowerdir=l/ABC:l/DEF,upperdir=1/diff,workdir=1/work":            true,
		"rw,lowerdir=/srv/colony2:/b,upperdir=/var/lib/docker/1,workdir=/c": false,
		"rw": false,
	} {
		if got := anyBelow(layersOf(proc.Mount{Type: "overlay", Options: options}), points); got != want {
			t.Errorf("%s: %v", options, got)
		}
	}
}

// What a recall or a removal costs after the mounts have changed. It grows with the processes of
// the machine.
func BenchmarkReadMountUse(b *testing.B) {
	for b.Loop() {
		readMountUse(1<<20 - 1)
	}
}

// While the mounts stay the same, recalls do not read their tables.
func TestUnchangedTablesAreNotRead(t *testing.T) {
	tables := newMountTables(1<<20 - 1)
	defer tables.close()
	look := tables.current
	if _, all := tables.watcher.Changed(); !all {
		look = func() *mountUse { use, _ := tables.quickly(); return use }
	}
	for end, before := time.Now().Add(time.Minute), look(); ; { // other tests mount too
		now := look()
		if now == before {
			return
		}
		if before = now; time.Now().After(end) {
			t.Fatal("each look reads the tables")
		}
	}
}
