package fence

// A follower's one error may hit a change that has nothing to do with the lost file, such as a
// commit to its own database. So people are told which process it will hit, and afterwards which
// one it has hit. Listing a process changes nothing for it.

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	toldFor = time.Hour // how long a process is listed after its error, even if that has ended it
	maxTold = 100
)

// Warned is a follower of a lost file.
type Warned struct {
	ID      uint32
	Command string
	Failed  bool // else its next change fails, or that of a command which it has started
}

type told struct {
	Warned
	at time.Time
}

// noteTold records that a process's change has failed. It reads /proc: hold no lock.
func (w *warnings) noteTold(p *ancestry) {
	one := told{Warned{ID: p.id, Command: proc.Of(p.id).Name(), Failed: true}, time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.got = append(w.got, one)
	w.got = w.got[max(0, len(w.got)-maxTold):]
}

// Warned lists the processes whose next change fails, and then those whose change has failed. If
// there may be any, it reads /proc: hold no lock.
func (t *Table) Warned() (list []Warned) {
	w := &t.warnings
	w.mu.Lock()
	due := slices.DeleteFunc(slices.Collect(maps.Values(w.due)), (*family).over)
	got := slices.Clone(w.got)
	w.mu.Unlock()
	heads := map[uint32]bool{}
	for _, f := range due {
		head := f.head
		if !f.brief { // as in passWarnings
			head = answerable(head, t.standings.load())
		}
		if head.lives() {
			heads[head.id] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(heads)) {
		list = append(list, Warned{ID: id, Command: proc.Of(id).Name()})
	}
	for _, one := range got {
		if time.Since(one.at) < toldFor {
			list = append(list, one.Warned)
		}
	}
	return list
}
