package metacache

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

const journalName = "db-journal"

func (m *machine) deleteJournal(name string) {
	m.apply(&meta.Unlink{Volume: honeyant.MainVolume, Parent: root, Name: name, Discard: true, Spent: true})
}

// nextJournal creates a journal, and lists the log of an earlier one for it.
func (m *machine) nextJournal(name string, from honeyant.Ino) honeyant.Ino {
	ino := m.create(name)
	mark := meta.LogMark{ID: honeyant.NewChunkID(1, 9, uint64(len(name))), Stores: []honeyant.StoreID{1}, From: from}
	m.apply(&meta.Commit{Volume: honeyant.MainVolume, Ino: ino, Log: mark})
	return ino
}

// The leader must have a file with the log under the name for as long as the log has passes.
func TestWhichPassesALogCarries(t *testing.T) {
	for name, test := range map[string]struct {
		between func(*machine) // after the last journal's deletion
		carried bool
	}{
		"after the deletion":      {func(*machine) {}, true},
		"the deletion is flushed": {(*machine).flushNow, false},
		"the flusher has a batch": {func(m *machine) { m.journal.flushFrom = 0; m.flusher.due() }, false},
		"after another change":    {func(m *machine) { m.create("other") }, false},
		"after a journal without the log": {func(m *machine) {
			m.create(journalName)
			m.flushNow()
			m.deleteJournal(journalName)
		}, false},
	} {
		inFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t)
			last := m.nextJournal(journalName, 0)
			m.flushNow()
			m.deleteJournal(journalName)
			test.between(m)
			if pass := m.PassTo(m.nextJournal(journalName, last)); (pass.Records != nil) != test.carried {
				t.Errorf("the log gets %d records", len(pass.Records))
			}
		})
	}
}

func TestCarriedPasses(t *testing.T) {
	carry := func(m *machine, most int) (passes int) {
		last := m.nextJournal(journalName, 0)
		for m.flushNow(); passes < most; passes++ {
			m.deleteJournal(journalName)
			if last = m.nextJournal(journalName, last); m.PassTo(last).Records == nil {
				break
			}
		}
		return passes
	}
	inFakeTime(t, "fit in one batch", func(t *testing.T) {
		if passes := carry(newMachine(t), maxBatch); passes != maxPassRecords/3 {
			t.Errorf("the log carries %d", passes)
		}
	})
	inFakeTime(t, "belong to one database", func(t *testing.T) {
		m, other := newMachine(t), "other-journal"
		last := m.nextJournal(other, 0)
		carry(m, 3)
		m.deleteJournal(other)
		if pass := m.PassTo(m.nextJournal(other, last)); pass.Records != nil {
			t.Error("a log carries its pass after those of another")
		}
	})
	inFakeTime(t, "are not split", func(t *testing.T) {
		m := newMachine(t)
		carry(m, 3)
		m.create("too large")
		var sent []int
		m.intercept(func(op meta.Op) (meta.Reply, error) {
			if f, ok := op.(*meta.Flush); ok {
				if sent = append(sent, len(f.Records)); len(sent) == 1 {
					return nil, honeyant.TooLarge
				}
			}
			return nil, nil
		})
		m.flushNow()
		if !slices.Equal(sent, []int{10, 9}) || m.Lost() != 0 {
			t.Errorf("batches of %v; %d records are lost", sent, m.Lost())
		}
	})
}
