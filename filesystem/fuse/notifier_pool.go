package fuse

import (
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	mostIdleNotifiers = 4           // in each pool; each takes a thread of the holder
	askHolderAgain    = time.Second // after it was unreachable, or too old
	askForPushesAgain = time.Minute // a mount works without them
)

// notifierPool passes notifications to a holder, each on a notifier of its own while it waits.
type notifierPool struct {
	open    func() (*holder.Notifier, error)
	backOff time.Duration // after open has failed
	idle    chan *holder.Notifier
	pid     atomic.Int64 // of the holder that serves the latest notifier
	refused atomic.Int64 // the instant when open last failed
}

func newNotifierPool(open func() (*holder.Notifier, error), backOff time.Duration) *notifierPool {
	return &notifierPool{open: open, backOff: backOff, idle: make(chan *holder.Notifier, mostIdleNotifiers)}
}

// backsOff reports whether the holder has just refused a notifier.
func (p *notifierPool) backsOff() bool {
	return syncx.Instant(p.refused.Load()).Age() < p.backOff
}

// write is holder.Notifier.Write.
func (p *notifierPool) write(notice []byte) (answered bool, err error) {
	select {
	case n := <-p.idle:
		answered, err = p.use(n, notice)
		if answered {
			return true, err
		}
		p.closeIdle() // their holder was replaced, or has a newer mount
	default:
	}
	if p.backsOff() {
		return false, nil
	}
	n, err := p.open()
	if err != nil {
		p.refused.Store(int64(syncx.NowInstant()))
		return false, err
	}
	p.pid.Store(int64(n.Pid))
	return p.use(n, notice)
}

// use writes through n, and then keeps or closes it.
func (p *notifierPool) use(n *holder.Notifier, notice []byte) (answered bool, err error) {
	answered, err = n.Write(notice)
	if answered {
		select {
		case p.idle <- n:
			return true, err
		default:
		}
	}
	_ = n.Close() // nothing is buffered
	return answered, err
}

func (p *notifierPool) closeIdle() {
	for {
		select {
		case n := <-p.idle:
			_ = n.Close() // nothing is buffered
		default:
			return
		}
	}
}
