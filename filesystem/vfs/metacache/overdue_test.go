package metacache

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// A commit can wait out a silence in its request for a lease. The file may have changed by then.
func TestAnOverdueCommitExpectsItsContentInTheJournal(t *testing.T) {
	inFakeTime(t, "", func(t *testing.T) {
		m := newMachine(t)
		op := &meta.Commit{Volume: honeyant.MainVolume, Ino: m.create("file")}
		op.ExpectFrom(time.Now().Add(time.Second), meta.Content{Known: true, Size: 9})
		m.apply(op)
		time.Sleep(time.Second)
		if _, done, err := m.applier.Apply(t.Context(), m.s, op); done {
			t.Errorf("it was not left to the leader, which reports the conflict: %v", err)
		}
	})
}
