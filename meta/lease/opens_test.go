package lease

import (
	"testing"

	"github.com/honeyant/honeyant"
)

// An open that was sent before a release and arrives after it does not count.
func TestLateOpenDoesNotCount(t *testing.T) {
	o := newOpens()
	f, b := OpenFile{Volume: 1, Ino: 1}, OpenFile{Volume: 1, Ino: 2}
	o.Remove(1, f, 5) // what it takes back was lost on the way, or is late
	for _, c := range []struct {
		s     honeyant.SessionID
		f     OpenFile
		stamp uint64
		want  bool
	}{{1, f, 4, false}, {2, f, 4, true}, {1, b, 4, true}, {1, f, 6, true}} {
		o.Add(c.s, c.f, c.stamp)
		if _, got := o.by[c.f][c.s]; got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	for i := range 3 * maxRecentReleases {
		o.Remove(1, OpenFile{Volume: 2, Ino: honeyant.Ino(i)}, 9)
	}
	if n := len(o.late[1].stamps); n > maxRecentReleases || n != len(o.late[1].order) {
		t.Errorf("%d releases remembered, %d in order", n, len(o.late[1].order))
	}
	o.Add(1, OpenFile{Volume: 2, Ino: 3*maxRecentReleases - 1}, 8)
	if o.isOpen(OpenFile{Volume: 2, Ino: 3*maxRecentReleases - 1}) {
		t.Error("the newest release is forgotten")
	}
	o.Forget(1)
	if len(o.late) != 0 {
		t.Error("a session that is over is remembered")
	}
}

func TestOpenTableStamps(t *testing.T) {
	o := newOpens()
	f := OpenFile{Volume: 1, Ino: 2}
	o.Add(1, f, 5)
	o.Add(1, f, 3)
	o.Remove(1, f, 4)
	if !o.isOpen(f) {
		t.Fatal("a late release took a later open back")
	}
	o.Add(2, f, 1)
	o.Remove(1, f, 5)
	if !o.isOpen(f) {
		t.Fatal("the other session has it open")
	}
	o.Forget(2)
	if o.isOpen(f) || o.Len() != 0 {
		t.Fatal("nobody has it open")
	}
	o.expect(3)
	if !o.isOpen(f) || o.Known() || !o.Reasserted(3) || o.Reasserted(3) || o.isOpen(f) {
		t.Fatal("unknown opens")
	}
}
