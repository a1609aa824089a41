package lease

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// A walk over many more files than a session may have leases on costs few recall messages, and
// leaves the leases on what was read last.
func TestEvictionInBatches(t *testing.T) {
	table := New(1, Options{TTL: time.Hour, Max: 16_000}, nil)
	term, _ := table.RenewFor(1, 1, true, time.Hour)
	messages := 0
	for ino := honeyant.Ino(2); ino < 100_000; ino++ {
		call := &Call{Session: 1, Lease: true}
		table.Read(call, 0, Access{Read: []OpenFile{{1, honeyant.RootIno}, {1, ino}}})
		if call.Granted.Term == 0 || len(call.Granted.Except) > 0 {
			t.Fatalf("inode %d: %+v", ino, call.Granted)
		}
		r, _ := table.Answer(1, term, Ack{})
		if len(r.Files) == 0 {
			continue
		}
		if slices.ContainsFunc(r.Files, func(f OpenFile) bool { return f.Ino == honeyant.RootIno || f.Ino > ino-6000 }) {
			t.Fatalf("at inode %d a lease in use was recalled", ino)
		}
		messages++
		table.Answer(1, term, Ack{Seq: r.Seq})
	}
	if held := table.Status().Held; messages > 100 || held > 8000 {
		t.Errorf("%d messages, %d leases", messages, held)
	}
}
