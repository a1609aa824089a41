package lease

import (
	"time"

	"github.com/honeyant/honeyant"
)

// Holder is a session with a lease on an inode.
type Holder struct {
	Session   honeyant.SessionID
	Exclusive bool
	Recalled  bool          // it was asked to return the lease
	Waited    time.Duration // how long a call has waited for that; 0: none waits
}

// Wanted is a lease that a call waits for.
type Wanted struct {
	Holder
	File OpenFile
	Via  honeyant.Ino // the directory through which the call reached File; 0: none
}

// Holders lists the leases on an inode without recalling them.
func (t *Table) Holders(f OpenFile) (list []Holder) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.inodes[f]; e != nil {
		if e.owner != nil {
			list = append(list, e.owner.holder())
		}
		for i := range e.holders {
			list = append(list, e.holders[i].holder())
		}
	}
	return list
}

// Wanted lists the leases that calls wait for.
func (t *Table) Wanted() (list []Wanted) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for x := range t.x.wanted {
		list = append(list, Wanted{Holder: x.holder(), File: x.file, Via: x.via})
	}
	for _, s := range t.sessions {
		for i := range s.queue {
			if item := &s.queue[i]; len(item.waiting) > 0 {
				list = append(list, Wanted{Holder: (&sharedLease{s: s, recall: item.seq}).holder(), File: item.file})
			}
		}
	}
	return list
}

func (x *exclusive) holder() Holder {
	return Holder{Session: x.id, Exclusive: true, Recalled: x.recalled, Waited: waited(x.since)}
}

func (h *sharedLease) holder() Holder {
	out := Holder{Session: h.s.id, Recalled: h.recall != 0}
	if out.Recalled {
		out.Waited = waited(h.s.queue[h.recall-h.s.queue[0].seq].since)
	}
	return out
}

func waited(since time.Time) time.Duration {
	if since.IsZero() {
		return 0
	}
	return time.Since(since)
}

// logHolder logs a warning about an exclusive lease that was not returned, with the holder's node.
func (t *Table) logHolder(text string, x *exclusive) {
	t.o.Log.Warn(text, "node", t.o.Node(x.id), "session", x.id, "volume", x.file.Volume, "inode", uint64(x.file.Ino), "waited", waited(x.since))
}

// Status counts leases at the leader.
type Status struct {
	Sessions int    // with leases
	Held     int    // leases
	Recalled uint64 // recalls made in this epoch
	Grace    bool   // replies still wait for leases of earlier epochs to end

	Exclusive         int    // exclusive leases among Held
	ExclusiveRecalled uint64 // recalls of exclusive leases in this epoch
	Taken             uint64 // exclusive leases revoked because they were not returned
}

// Status returns the lease counters of this epoch.
func (t *Table) Status() Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Status{
		Sessions: len(t.sessions), Held: t.held, Recalled: t.recalled, Grace: t.grace,
		Exclusive: t.x.held, ExclusiveRecalled: t.x.recalled, Taken: t.x.revoked,
	}
}
