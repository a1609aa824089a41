package metaclient

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// saying is a report of open files on its way to the leader. None of them is released meanwhile, so
// that a release cannot overtake the report.
type saying struct {
	o     *openFiles
	files []lease.OpenFile
	of    []*fileOpens
	stamp uint64
}

// say starts a report of open files. o.mu is held.
func (o *openFiles) say(files []lease.OpenFile) *saying {
	o.stamp++
	s := &saying{o: o, files: files, stamp: o.stamp}
	for _, f := range files {
		e := o.files[f]
		e.underWay++
		e.maybe = true
		s.of = append(s.of, e)
	}
	return s
}

// unsaid starts a report of the given files that are open but not confirmed by the leader. It
// returns nil if there are none.
func (o *openFiles) unsaid(of []lease.OpenFile) *saying {
	o.mu.Lock()
	defer o.mu.Unlock()
	var files []lease.OpenFile
	for _, f := range of {
		if e := o.files[f]; e != nil && !e.said && e.count > 0 {
			files = append(files, f)
		}
	}
	if len(files) == 0 {
		return nil
	}
	return o.say(files)
}

// end finishes the report. said is true if the leader confirmed it.
func (s *saying) end(said bool) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	for i, e := range s.of {
		e.underWay--
		e.said = e.said || said
		s.o.settle(s.files[i], e)
	}
}

// openedUnsaid counts an open without telling the leader.
func (o *openFiles) openedUnsaid(f lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.entry(f).count++
}

// OpenLeased opens a file like meta.Open, but without telling the leader. CloseLeased undoes it.
// The open is safe only if the inode's lease is still valid after OpenLeased returns, because the
// leader deletes no leased inode (rule 22). The session reports the open before it acknowledges a
// recall of the lease, or after its leases have ended in another way.
func (s *Session) OpenLeased(f lease.OpenFile) { s.opens.openedUnsaid(f) }

// CloseLeased releases an open like meta.Release, whether or not the leader knows about it.
func (s *Session) CloseLeased(f lease.OpenFile) { s.opens.close(f) }

// OpenAll counts an open of each file, and tells the leader in one round trip. Unlike meta.Open, it
// neither checks that a file exists nor recalls other sessions' leases on it. After an error,
// nothing is counted.
func (s *Session) OpenAll(ctx context.Context, files []lease.OpenFile) error {
	if err := s.dead(); err != nil {
		return err
	}
	for _, f := range files {
		s.opens.openedUnsaid(f)
	}
	saying := s.opens.unsaid(files)
	if saying == nil {
		return nil
	}
	// The leader of any later epoch hears of them from assert.
	err := s.reassert(ctx, s.epoch.Load(), 0, saying, false)
	if saying.end(err == nil); err == nil {
		return nil
	}
	for _, f := range files {
		s.opens.close(f)
	}
	if errors.Is(err, honeyant.Stale) {
		return honeyant.E("remote.OpenAll", honeyant.Unavailable, "", errors.New("the leader has changed"))
	}
	return err
}

// reportOpens tells the leader which of the files are open, unless it already knows.
func (s *Session) reportOpens(ctx context.Context, files []lease.OpenFile) error {
	saying := s.opens.unsaid(files)
	if saying == nil {
		return nil
	}
	err := s.reassert(ctx, 0, 0, saying, false)
	saying.end(err == nil)
	return err
}

// reassert sends a report of open files to the leader of an epoch (0: any). last means that the
// report has all open files. It returns Stale if the epoch has changed.
func (s *Session) reassert(ctx context.Context, epoch, term uint64, saying *saying, last bool) error {
	send := func(part []lease.OpenFile, last bool) error {
		as := meta.Reasserted{Epoch: epoch, Term: term, Stamp: saying.stamp}
		r := reassertRequest{session: s.id, as: as, open: part, last: last}
		ctx, cancel := context.WithTimeoutCause(ctx, s.o.Deadline, errors.New("reassert: no answer"))
		defer cancel()
		return s.noteFenced(s.c.ask(ctx, &rpcCall{
			method: methodReassert,
			direct: func(_ context.Context, l *meta.Leader) error { return l.Reassert(r.session, r.as, r.open, r.last) },
			encode: func() []byte { return s.o.marshal(r.fields) },
		}))
	}
	if last {
		return inPartsToLast(saying.files, send)
	}
	return inParts(saying.files, func(part []lease.OpenFile) error { return send(part, false) })
}
