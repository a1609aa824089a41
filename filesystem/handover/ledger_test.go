package handover_test

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/handover"
)

// again opens what another process would find.
func again(t *testing.T, l *handover.Ledger) *handover.Ledger {
	t.Helper()
	fd, err := unix.Dup(int(l.File().Fd()))
	if err != nil {
		t.Fatal(err)
	}
	next, err := handover.OpenLedger(os.NewFile(uintptr(fd), "ledger"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { next.Close() })
	return next
}

func notes(l *handover.Ledger, of uint32) map[uint64]string {
	all := map[uint64]string{}
	for id, value := range l.All(1, of) {
		all[id] = string(value)
	}
	return all
}

// Whoever goes on finds the notes as they are at any moment, however often they were tidied up.
func TestNotesAreFoundAtAnyMoment(t *testing.T) {
	l, err := handover.NewLedger()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	r := rand.New(rand.NewPCG(1, 2))
	want := [2]map[uint64]string{{}, {}}
	for n := range 200_000 {
		of, id := r.IntN(2), r.Uint64N(300)
		key := handover.LedgerKey{Kind: 1, Of: uint32(of), ID: id}
		if r.IntN(3) == 0 {
			l.Delete(key)
			delete(want[of], id)
		} else {
			value := fmt.Sprint(n, "-", string(make([]byte, r.IntN(40))))
			l.Set(key, []byte(value))
			want[of][id] = value
		}
		if n%20_011 == 0 {
			next := again(t, l)
			for of := range want {
				if got := notes(next, uint32(of)); !maps.Equal(got, want[of]) {
					t.Fatalf("after %d notes of %d: %d there, want %d", n, of, len(got), len(want[of]))
				}
			}
		}
	}
	l.Drop(0)
	next := again(t, l)
	if len(notes(next, 0)) != 0 || !maps.Equal(notes(next, 1), want[1]) {
		t.Error("dropping one's notes concerns another's")
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(l.File().Fd()), &st); err != nil || st.Blocks*512 > 9<<20 {
		t.Errorf("%d bytes of memory are in use, %v", st.Blocks*512, err)
	}
}

// What is too much for a ledger is none at all: half of the notes would be taken for all.
func TestNoHalfLedgers(t *testing.T) {
	l, err := handover.NewLedger()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for id := range uint64(70) {
		l.Set(handover.LedgerKey{Kind: 1, ID: id}, make([]byte, 1<<20))
		if want := min(1, float64(id+1)/64); math.Abs(l.Taken()-want) > 0.001 {
			t.Fatalf("%d MiB take %f of the room", id+1, l.Taken())
		}
	}
	if l.Err() == nil {
		t.Error("more fits than there is room for")
	}
	fd, err := unix.Dup(int(l.File().Fd()))
	if err != nil {
		t.Fatal(err)
	}
	f := os.NewFile(uintptr(fd), "ledger")
	defer f.Close()
	if _, err := handover.OpenLedger(f); !errors.Is(err, handover.ErrUnknownLedger) {
		t.Errorf("opened with %v", err)
	}
}
