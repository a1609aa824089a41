package fuse

import (
	"testing"
	"time"
)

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
		before = now
		if time.Now().After(end) {
			t.Fatal("each look reads the tables")
		}
	}
}
