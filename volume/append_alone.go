package volume

import (
	"time"

	"github.com/honeyant/honeyant"
)

// A machine that appends to a file alone takes its exclusive lease, even if others have the file
// open. They must recall the lease before they look, so each append is still visible on return.

// A machine appends alone if so many of its appends in a row began where the last one ended, and
// none has found other bytes there for aloneFor. These two define which appends are durable on
// return (doc/reference/posix.md).
const (
	aloneAfter = 4
	aloneFor   = time.Minute
)

// appendRun follows this volume's appends to an open file. It is guarded by inode.mu.
type appendRun struct {
	end    int64 // of the last append
	n      int
	others time.Time // when an append last found another end
}

func (r *appendRun) alone() bool { return r.n >= aloneAfter && time.Since(r.others) >= aloneFor }

// note counts an append of n bytes at off.
func (r *appendRun) note(off, n int64) {
	if r.n > 0 && off != r.end {
		r.n, r.others = 0, time.Now()
	}
	r.end, r.n = off+n, r.n+1
}

// leasedAttr returns the file's attributes if its writes rely on an exclusive lease: it is private,
// or it is held and this volume appends alone. in.mu is held.
func (in *inode) leasedAttr() (honeyant.Attr, bool) {
	if in.appends.alone() {
		return in.t.state.HeldAttr(in.ino)
	}
	return in.t.state.PrivateAttr(in.ino)
}
