package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Shadow runs operations over the records that a session holds exclusively. The leader runs the
// same code, so a Flush of them has the same result there. Not safe for concurrent use.
type Shadow struct {
	*shadow.State
	Credit Spender // nil: changes that affect a quota go to the leader
	tx     Tx      // reused
}

// A Spender holds a session's credit in quotas.
type Spender interface {
	// Spend takes from the credit, and reports whether there was enough.
	Spend(id honeyant.QuotaID, need record.Amount) bool
}

// A Local is an operation to evaluate over a Shadow.
type Local struct {
	Op  Op
	Now honeyant.Time
	Ino honeyant.Ino // for Make: the new inode's number
}

// NewShadow returns an empty Shadow; see shadow.New.
func NewShadow(v honeyant.VolumeID, open func(honeyant.Ino) bool, spare func() uint64) *Shadow {
	return &Shadow{State: shadow.New(v, open, spare)}
}

// Take installs what a Take granted, and returns the inodes that were not held before.
func (s *Shadow) Take(r *TakeReply) (fresh []honeyant.Ino, err error) {
	return s.Install(&shadow.Grant{Records: r.Records, Held: r.Held, Complete: r.Complete, From: r.From, Until: r.Until, Open: r.Open, Silent: r.Silent})
}

// Do evaluates an operation and applies its changes. After an error, ErrNotHeld included, nothing
// has changed.
func (s *Shadow) Do(l Local) (Reply, []record.Touched, error) {
	tx := s.tx.begin(s.Reader(), Env{Now: l.Now, NewIno: l.Ino, Level: wire.Newest, Shadow: true, Opens: shadowOpens{s.State}, Inodes: s.Inode})
	reply, changes, err := evaluate(tx, l.Op)
	if errors.Is(err, shadow.ErrNotHeld) {
		return nil, nil, shadow.ErrNotHeld
	}
	_, commit := l.Op.(*Commit)
	read := make([]record.Touched, 0, len(tx.read.files)+int(min(l.Ino, 1))) // with room for a new inode
	for _, f := range tx.read.files {
		if s.Use(f.Volume, f.Ino, commit) {
			read = append(read, record.Touched{Ino: f.Ino})
		} else if f.Ino != l.Ino || l.Ino == 0 {
			return nil, nil, shadow.ErrNotHeld
		}
	}
	if err == nil && changes.Len() > 0 && !fitsJournal(l.Op) {
		err = shadow.ErrNotHeld
	}
	if err == nil {
		err = s.pay(tx)
	}
	if err != nil {
		return nil, nil, err
	}
	return reply, s.Apply(changes, tx.inodes, read), nil
}

// fitsJournal reports whether the leader, and the next daemon, could read op as a JournalRecord.
func fitsJournal(op Op) bool {
	size, err := wire.Newest.Size(opFields(op))
	return err == nil && size <= MaxJournalBytes
}

// Read evaluates a read, even of an inode that is being returned. It returns nil if that fails.
func (s *Shadow) Read(op Op) Reply {
	reply, _, _ := evaluate(s.tx.begin(s.Reader(), Env{Level: wire.Newest, Shadow: true, Inodes: s.Inode}), op)
	return reply
}

// shadowOpens is the OpenTable of a Shadow. Opens under a lease need no registration.
type shadowOpens struct{ *shadow.State }

func (shadowOpens) Add(honeyant.SessionID, honeyant.VolumeID, honeyant.Ino)    {}
func (shadowOpens) Remove(honeyant.SessionID, honeyant.VolumeID, honeyant.Ino) {}
