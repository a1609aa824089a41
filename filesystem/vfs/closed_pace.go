package vfs

// Once a close has returned, any change of any program may announce the file, and must wait for it.
// So the wait belongs before that: a close returns only when its lane is about to have stored all
// its closed bytes, and until then the file holds nobody up (V22). test/model/closes.pml has the
// steps.

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/forecast"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/wait"
)

// closing is the way in which bytes come to count as closed.
type closing uint8

const (
	byFlush   closing = iota
	byWrite           // no Flush will come
	byRelease         // the program has gone on, so a wait would let its marker pass
)

// syncsLast is how long after a sync the next one is expected.
const syncsLast = time.Second

// closer paces the programs that close files. It is safe for concurrent use.
type closer struct {
	wr     *writer
	synced atomic.Int64 // the time of the last sync, in Unix nanoseconds
}

func (cl *closer) noteSync() { cl.synced.Store(time.Now().UnixNano()) }

// close tells the journal of a file's uncommitted bytes, once they fit into their lane's window. It
// does so in any case after Options.Deadline, or when ctx ends.
func (cl *closer) close(ctx context.Context, in *inode, how closing) {
	l, v := cl.try(in, how, time.Time{})
	if v.Fits {
		return
	}
	ctx, cancel := cl.wr.o.within(ctx)
	defer cancel()
	since := time.Now()
	defer func() { cl.wr.state.Paced(ctx, time.Since(since)) }()
	if _, known := cl.wr.placer.policies.knownPolicy(in); !known {
		cl.wr.placer.policies.refreshPolicy(ctx, in) // for the next files
	}
	for !v.Fits {
		select {
		case <-v.Moved:
		case <-time.After(v.Pause):
		case <-ctx.Done():
		}
		if ctx.Err() != nil || cl.inVain(in) {
			cl.try(in, byRelease, since)
			return
		}
		_, v = cl.try(in, how, since)
	}
	l.line.Waited(ctx, since, func() time.Duration { return cl.probe(ctx, l) })
}

// inVain reports whether a wait would spare nobody. The journal passes a file that lacks stores,
// and in an outage all changes wait anyway.
func (cl *closer) inVain(in *inode) bool {
	s := cl.wr.link.Current()
	if s.Over() || s.Leases == nil || in.queue.stuck() != nil {
		return true
	}
	_, leased := s.Leases.Era()
	return !leased
}

// try closes the bytes if they fit, and starts the writebacks that are due. The files of S3 puts
// keep their order themselves.
func (cl *closer) try(in *inode, how closing, since time.Time) (*lane, forecast.Decision) {
	wr := cl.wr
	in.mu.Lock()
	_, uncommitted := in.unflushed()
	if !uncommitted || in.allLogged() || in.attr.Nlink == 0 || metacache.IsPut(in.name) {
		in.mu.Unlock()
		return nil, forecast.Decision{Fits: true}
	}
	l, v := cl.admit(in, how, since)
	in.mu.Unlock()
	if v.Fits {
		wr.contact.lasted(wr.link.Current())
		wr.state.NoteClosed(in.ino)
	}
	if v.StartClosed {
		cl.startClosed(l)
	}
	return l, v
}

// admit marks the bytes as closed if they fit. in.mu is held.
func (cl *closer) admit(in *inode, how closing, since time.Time) (*lane, forecast.Decision) {
	l, c := unclosed(in)
	if l == nil || how == byRelease || l.failing.Load() {
		markClosed(in)
		return nil, forecast.Decision{Fits: true}
	}
	c.Since = since
	// Each commit of a database would wait for the window. Only shared chunks are worth that.
	c.Brief = how == byFlush && c.Bytes() > maxPacked && time.Since(time.Unix(0, cl.synced.Load())) < syncsLast
	l.closing.Lock()
	defer l.closing.Unlock()
	v := l.line.Judge(c)
	if v.Fits {
		markClosed(in)
	}
	if v.StartOwn { // the next verdict must count it
		cl.wr.startWriteback(in)
	}
	return l, v
}

// startClosed starts the writebacks of a lane's closed bytes, so that they can share chunks.
func (cl *closer) startClosed(l *lane) {
	cl.wr.packer.gather(func() {
		for _, in := range cl.wr.inodes.written() {
			in.mu.Lock()
			if in.queue.closed.lane == l {
				cl.wr.startWriteback(in)
			}
			in.mu.Unlock()
		}
	})
}

// beforeWrite sends a file's closed bytes off, if n more in their writeback would make them late.
// in.mu is held.
func (cl *closer) beforeWrite(in *inode, n int64) {
	closed := in.queue.closed
	if closed.lane == nil || in.dirtyBytes+n <= honeyant.InlineLimit {
		return
	}
	if !closed.lane.line.Judge(forecast.Close{Dirty: in.dirtyBytes - closed.bytes + n}).Fits {
		cl.wr.startWriteback(in)
	}
}

// giveWay delays a large upload that would make closed files late.
func (cl *closer) giveWay(w *writeback) {
	w.in.mu.Lock()
	l, stream := w.lane.Load(), w.load().Streams > 0
	w.in.mu.Unlock()
	if !stream || l.held.Load() {
		return
	}
	for began := time.Now(); ; {
		crowded, need := l.line.Crowded()
		if !crowded || time.Since(began) >= mostGiveWay {
			return
		}
		cl.startClosed(l)
		if need <= 0 || wait.For(cl.wr.bg.ctx, min(need, giveWayPoll)) != nil {
			return
		}
	}
}

const (
	mostGiveWay = 100 * time.Millisecond
	giveWayPoll = 10 * time.Millisecond
)

// probe returns the time that a lane's stores need for one byte, or 0. It tries twice, since the
// first attempt may have to connect. No commit lists these chunks.
func (cl *closer) probe(ctx context.Context, l *lane) time.Duration {
	wr, s := cl.wr, cl.wr.link.Current()
	ctx, cancel := context.WithTimeout(ctx, 2*forecast.MostLatency)
	defer cancel()
	least := forecast.MostLatency
	for range 2 {
		id, began := s.NewChunk(), time.Now()
		ref, err := wr.placer.storeOnce(ctx, l.policy, id, []byte{0}, false)
		s.Settle(id)
		if err != nil {
			return 0
		}
		least = min(least, time.Since(began))
		wr.bg.start(func() { wr.placer.discard(wr.bg.ctx, ref) })
	}
	return least
}
