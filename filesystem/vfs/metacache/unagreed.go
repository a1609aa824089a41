package metacache

import (
	"maps"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// The leader tells this machine's bytes from another one's by their versions. But a late chmod or
// rename raises a file's version here, while the leader may have given that number to the other
// machine's write. So a premise names the last version that means the same on both sides.

// unagreed has, for each file, the versions that late changes without data have led through. It
// outlives the held state, as buffered bytes do. The zero value is empty.
type unagreed struct {
	of map[honeyant.Ino]versions
}

type versions struct{ from, to uint64 }

// stamp completes the premise of a record when it is first sent late.
func (u *unagreed) stamp(r *record) {
	p := r.premise
	if p.Agreed != 0 {
		return
	}
	p.Agreed = max(1, p.Subject.Version) // version 1 has no bytes
	known := u.of[p.Subject.Ino]
	if known.from <= p.Agreed && p.Agreed <= known.to {
		p.Agreed = known.from
	}
	if p.Subject.Mode&honeyant.ModeType != honeyant.ModeFile || meta.ChangesData(r.rec.Op) {
		return
	}
	if u.of == nil {
		u.of = map[honeyant.Ino]versions{}
	}
	for _, t := range r.touched {
		if t.Ino == p.Subject.Ino {
			u.of[t.Ino] = versions{p.Agreed, t.Version}
		}
	}
}

// prune forgets the files that have no changes left.
func (u *unagreed) prune(inUse func(honeyant.Ino) bool) {
	maps.DeleteFunc(u.of, func(ino honeyant.Ino, _ versions) bool { return !inUse(ino) })
}
