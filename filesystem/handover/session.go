package handover

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// ResumeSession continues the earlier daemon's session. No volume may use it until that daemon's
// leases have expired. It returns nil, nil if there is none, and Fenced if the leader has ended it.
// It adds the outcomes that it learns to s.Requests.
func (s *State) ResumeSession(ctx context.Context, o metaclient.Options) (*metaclient.Session, error) {
	next := s.Session
	next.Generation++
	if next.ID == 0 || next.Generation == 0 {
		return nil, nil
	}
	// Recorded before it is used, so that no generation comes twice if this process dies meanwhile.
	To(s.ledger).set(kindSession, 0, sessionFields(&next))
	var open []lease.OpenFile
	for _, ino := range s.Open() {
		open = append(open, lease.OpenFile{Volume: honeyant.MainVolume, Ino: ino})
	}
	var flush *metaclient.Sent
	if s.Journal.Flush.Changes > 0 {
		flush = &s.Journal.Flush.Sent
	}
	defer func() { s.Requests = LoadRequests(s.ledger) }()
	return metaclient.Resume(ctx, o, s.Session, open, flush, s.Requests.Unanswered(To(s.ledger))...)
}

// Unanswered lists the changes that were sent to the leader, for metaclient.Resume. Their outcomes
// are written to w.
func (q Requests) Unanswered(w Writer) (all []metaclient.Unanswered) {
	ring := w.Ring(q)
	for _, r := range q.ByNumber {
		if op := Probe(r.Code); r.State == RequestSent && op != nil {
			all = append(all, metaclient.Unanswered{
				Sent: metaclient.Sent{Slot: r.Slot, Seq: r.Value}, Probe: op,
				Outcome: func(reply meta.Reply, err error) { ring.Add(r.Answered(reply, err)) },
			})
		}
	}
	return all
}

// Probe returns an operation of the given code that fails, because it names no inode. It returns
// nil for operations that are harmless to repeat.
func Probe(code meta.Code) meta.Op {
	for _, op := range probes {
		if op.Code() == code {
			return op
		}
	}
	return nil
}

var probes = []meta.Op{
	&meta.Make{}, &meta.Link{}, &meta.Unlink{}, &meta.Rmdir{}, &meta.Rename{}, &meta.SetXattr{}, &meta.RemoveXattr{}, &meta.Commit{},
}
