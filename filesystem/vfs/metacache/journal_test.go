package metacache

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// add records op as a change of inos.
func (j *journal) add(op meta.Op, inos ...honeyant.Ino) *record {
	var touched []keys.Touched
	for _, ino := range inos {
		touched = append(touched, keys.Touched{Ino: ino, Version: 1, Changed: true})
	}
	r := j.begin(new(session.Session), meta.Local{Op: op}, touched)
	j.push(r)
	return r
}

func (j *journal) chmod(ino honeyant.Ino) *record { return j.add(&meta.SetAttr{Ino: ino}, ino) }

func TestJournal(t *testing.T) {
	inFakeTime(t, "records nothing that changed nothing", func(t *testing.T) {
		j := testJournal(t)
		if r := j.begin(nil, meta.Local{Op: mkfile("a")}, []keys.Touched{{Ino: root}}); r != nil || j.made != 0 || len(j.pending) != 0 {
			t.Errorf("record %v, %d made, pending %v", r, j.made, j.pending)
		}
	})
	inFakeTime(t, "is due before the flush interval ends, and late after two", func(t *testing.T) {
		j := testJournal(t)
		j.chmod(7)
		batch, wait := j.nextBatch()
		if batch != nil || wait <= 0 || wait >= j.interval {
			t.Fatalf("%d records are due at once, the rest in %v", len(batch), wait)
		}
		time.Sleep(wait)
		if batch, _ = j.nextBatch(); len(batch) != 1 || j.late() {
			t.Errorf("after the wait: %d records due, late %v", len(batch), j.late())
		}
		time.Sleep(MostLate * j.interval)
		if !j.late() {
			t.Error("not late")
		}
	})
	inFakeTime(t, "bounds a batch, and resends an inherited one as it was", func(t *testing.T) {
		j := testJournal(t)
		for range maxBatch + 1 {
			j.chmod(7)
		}
		j.StartFlush()
		j.resend = 3
		for _, want := range []int{3, maxBatch} {
			if batch, _ := j.nextBatch(); !slices.Equal(batch, j.records[:want]) {
				t.Errorf("a batch of %d, want the first %d", len(batch), want)
			}
		}
	})
	inFakeTime(t, "lets Flush wait for earlier records only", func(t *testing.T) {
		j := testJournal(t)
		j.chmod(7)
		j.chmod(7)
		flushed := make(chan error, 1)
		go func() { flushed <- j.Flush(t.Context()) }()
		synctest.Wait()
		for want := range 2 {
			j.mu.Lock()
			j.chmod(8)
			j.settle(nil, j.records[0])
			j.takeOff(1)
			j.mu.Unlock()
			synctest.Wait()
			if len(flushed) != want {
				t.Errorf("%d of 2 records are done; Flush returned: %v", want+1, len(flushed) > 0)
			}
		}
		if j.pending[7] != 0 || j.pending[8] != 2 || j.bytes != 2*recordCost {
			t.Errorf("pending %v, %d bytes", j.pending, j.bytes)
		}
	})
	inFakeTime(t, "stays short while callers wait behind bulk work", func(t *testing.T) {
		j := testJournal(t)
		due := func() bool {
			for range shortJournal {
				j.chmod(7)
			}
			batch, _ := j.nextBatch()
			return batch != nil
		}
		wait := func() {
			go func() { _ = j.Flush(t.Context()) }()
			synctest.Wait()
			j.mu.Lock()
			j.takeOff(len(j.records))
			j.mu.Unlock()
		}
		j.chmod(7)
		wait()
		if due() {
			t.Error("due after a wait for one record")
		}
		wait()
		if !due() {
			t.Error("not due after a wait behind many records")
		}
		wait()
		time.Sleep(shortFor)
		if due() {
			t.Error("due although nobody waits any more")
		}
	})
	inFakeTime(t, "loses what depends on a refused record", func(t *testing.T) {
		j := testJournal(t)
		refused := j.chmod(7)
		j.chmod(7) // in the same batch: the leader has decided it
		j.chmod(8)
		copied := j.add(&meta.Clone{Src: 7, Dst: 9}, 7, 9)
		after := j.chmod(9)
		lost := j.markLost(meta.NewShadow(honeyant.MainVolume, nil, nil), 2, map[*record]honeyant.Kind{refused: honeyant.Stale})
		if !slices.Equal(lost, []*record{refused, copied, after}) {
			t.Errorf("lost %v", lost)
		}
		j.takeOff(2)
		if len(j.records) != 1 || j.records[0].seq != 3 || j.done != 2 {
			t.Errorf("%d records are left, done up to %d", len(j.records), j.done)
		}
	})
	inFakeTime(t, "hides a name until the leader confirms it", func(t *testing.T) {
		j := testJournal(t)
		j.await(j.add(mkfile("lock"), root, 7), 0)
		if !j.seesUnconfirmed(lookup(root, "lock")) || !j.seesUnconfirmed(&meta.ReadDir{Dir: root}) || j.seesUnconfirmed(lookup(root, "other")) {
			t.Error("want just the name and the listing hidden")
		}
		j.takeOff(1)
		if j.seesUnconfirmed(lookup(root, "lock")) {
			t.Error("hidden after the confirmation")
		}
	})
}
