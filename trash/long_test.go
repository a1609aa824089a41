package trash_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/trash"
)

// makeLong makes a file below /top whose path has size bytes, from names of about step bytes.
func (r *bare) makeLong(size, step int) string {
	at := "/top/"
	r.make(at)
	for size-len(at) > step+1 {
		at += strings.Repeat("d", step) + "/"
		r.make(at)
	}
	at += strings.Repeat("f", size-len(at))
	r.make(at)
	return at
}

func TestLongPathsComeBack(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		for _, size := range []int{1009, 1010, 1782, 1783, record.MaxTrashPath} {
			file := r.makeLong(size, 200)
			names := r.count(r.ino("/top"))
			for _, at := range []string{file, file[:strings.LastIndex(file, "/")], "/top"} {
				r.remove(at, 0)
				r.pass(0)
				r.ok(metatest.Sound(r.b.DB))
				if l := r.list(file); l.Files != 1 {
					t.Errorf("%d bytes: %d entries are listed", size, l.Files)
				}
				r.restoreAll(trash.Wanted{Path: at})
				if r.ino(file) == 0 || r.count(r.ino("/top")) != names {
					t.Fatalf("%d bytes: restoring the first %d has not brought all back", size, len(at))
				}
			}
			r.remove("/top", 0)
			r.endsEmpty()
		}
	})
}
