package meta

import (
	"cmp"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// The records after a conflict were made on a state that never came to be. The leader adapts those
// of the same Flush, so that many conflicts share one commit. The session adapts the rest of its
// journal. Both use Follow, so the result does not depend on where a Flush ends.

// Conflict tells what became of a late record whose premise did not hold. The zero value means that
// it was left out.
type Conflict struct {
	Dir  honeyant.Ino // if set, the session's version has a name there
	Name string       // empty from level 6 on, since asideName tells it
	Copy honeyant.Ino // if set, that version is a new file

	// From level 6 on.
	Index    uint32 // of the record
	Lost     bool   // it may have taken or released a lock, and another machine was first
	Needless bool   // that machine has deleted the same file, so nothing is missing
	Exposed  bool   // it was a chmod to keep readers out, so the later bytes need a copy
}

func (k *Conflict) fields(c *wire.Codec) {
	wire.Uint(c, &k.Dir)
	c.String(&k.Name, honeyant.MaxName)
	wire.Uint(c, &k.Copy)
}

// conflictList encodes each number as its difference from the last, since a stored reply is short.
func conflictList(c *wire.Codec, list *[]Conflict) {
	var last [3]int64
	wire.Slice(c, list, MaxStoredReply, func(c *wire.Codec, k *Conflict) {
		now := [3]int64{int64(k.Index), int64(k.Dir), int64(k.Copy)}
		for n := range now {
			step := now[n] - last[n]
			wire.Int(c, &step)
			last[n] += step
		}
		c.String(&k.Name, honeyant.MaxName)
		var bits uint8
		for n, flag := range []bool{k.Lost, k.Needless, k.Exposed} {
			if flag {
				bits |= 1 << n
			}
		}
		wire.Uint(c, &bits)
		if c.Decoding() {
			k.Index, k.Dir, k.Copy = uint32(last[0]), honeyant.Ino(last[1]), honeyant.Ino(last[2])
			k.Lost, k.Needless, k.Exposed = bits&1 != 0, bits&2 != 0, bits&4 != 0
		}
	})
}

// ChangesData reports whether a journal record writes or truncates a file.
func ChangesData(op Op) bool {
	o, ok := op.(*SetAttr)
	return op.Code() == CodeCommit || ok && o.Valid&SetSize != 0
}

// Follow adapts a later record r and its premise p to the conflict of an earlier one, whose premise
// is was. It reports whether r belongs to a copy of the file.
func (k *Conflict) Follow(earlier *JournalRecord, was *Premise, r *JournalRecord, p *Premise) (toCopy bool) {
	ino := cmp.Or(earlier.Ino, was.Subject.Ino)
	if was.Broken && k.Copy != 0 && !p.Broken { // r was made after the session had learnt of the conflict
		return false
	}
	for _, seen := range []*Seen{&p.Subject, &p.Target} {
		if earlier.Ino == 0 && (seen.Ino == ino || seen.Ino == was.Target.Ino) {
			seen.Version = 0 // another machine's change may have led to the same number
		}
	}
	switch {
	case p.Subject.Ino != ino || ino == 0:
	case k.Copy != 0:
		p.Broken = true
		return Redirect(r.Op, k.Copy) != nil
	case k.Exposed:
		p.Broken = p.Broken || ChangesData(r.Op)
		return ChangesData(r.Op)
	case k.Dir == 0:
		names := earlier.Op.Code() == CodeLink || earlier.Op.Code() == CodeRename
		if names && !was.Awaited && r.Op.Code() == CodeUnlink {
			p.Broken = true // after that conflict, it could remove the file's last name
		}
	default:
		dir, name := nameOf(earlier.Op)
		r.Op = withSource(r.Op, dir, name, k.Dir, asideName(ino, name))
	}
	return false
}

// withSource returns a removal or a rename of one name as one of another. It returns all other
// operations as they are.
func withSource(op Op, dir honeyant.Ino, name string, newDir honeyant.Ino, newName string) Op {
	switch o := op.(type) {
	case *Unlink:
		if o.Parent == dir && o.Name == name {
			other := *o
			other.Parent, other.Name = newDir, newName
			return &other
		}
	case *Rmdir:
		if o.Parent == dir && o.Name == name {
			other := *o
			other.Parent, other.Name = newDir, newName
			return &other
		}
	case *Rename:
		if o.OldParent == dir && o.OldName == name {
			other := *o
			other.OldParent, other.OldName = newDir, newName
			return &other
		}
	}
	return op
}

// settled is the conflicts of a Flush so far.
type settled struct {
	of   map[honeyant.Ino][]*settlement // by the inodes of their records
	lost bool                           // one of them is Lost
}

type settlement struct {
	conflict Conflict
	record   JournalRecord
	premise  Premise
}

func (s *settled) add(k *Conflict, r *JournalRecord, p *Premise) {
	if s.of == nil {
		s.of = map[honeyant.Ino][]*settlement{}
	}
	s.lost = s.lost || k.Lost
	one := &settlement{*k, *r, *p}
	for _, ino := range []honeyant.Ino{cmp.Or(r.Ino, p.Subject.Ino), p.Target.Ino} {
		if ino != 0 {
			s.of[ino] = append(s.of[ino], one)
		}
	}
}

// adapt makes a record follow the conflicts.
func (s *settled) adapt(r *JournalRecord, p *Premise) {
	for _, ino := range []honeyant.Ino{p.Subject.Ino, p.Target.Ino} {
		for _, one := range s.of[ino] {
			if one.conflict.Follow(&one.record, &one.premise, r, p) && one.conflict.Copy != 0 {
				r.Op, *p = Redirect(r.Op, one.conflict.Copy), Premise{}
				return
			}
		}
	}
}

// bars reports whether an adapted record must not be applied yet. After a lost name, the session
// must first fence its program. Only files that are new among the conflicts can do no harm.
func (s *settled) bars(r *JournalRecord, p *Premise) bool {
	if !s.lost || Redirect(r.Op, 0) == nil {
		return s.lost
	}
	first := s.of[p.Subject.Ino]
	madeAside := len(first) > 0 && first[0].record.Ino == p.Subject.Ino
	return p.Subject.Ino != 0 && !madeAside
}
