package meta

// A session that was refused a lock needs to know when to ask again. The answer is only a hint:
// locks are granted by Lock and SwapLocks alone.

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
)

// AwaitLock queues for a lock, for about a second. Granted in the reply means that the session
// should ask for the lock now. Otherwise it keeps its place by sending AwaitLock again. From level
// 6 on.
//
// From level 7 on, a lock of Delegation waits for the opposite. It is refused as soon as another
// session has or wants a lock on the file, and granted after a second without one.
type AwaitLock struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Lock   filelock.Lock // Session is filled in by the leader
	Waited time.Duration // since the program asked; the longest wait goes first
	Leave  bool          // give the place up. An AwaitLock in progress then names no Conflict.
}

// Code implements Op.
func (*AwaitLock) Code() Code { return CodeAwaitLock }

func (*AwaitLock) newReply() *LockReply { return new(LockReply) }

// Fields implements Op.
func (o *AwaitLock) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	o.Lock.Fields(c)
	wire.Int(c, &o.Waited)
	c.Bool(&o.Leave)
}

// eval is the answer without a queue, which only a leadership has.
func (o *AwaitLock) eval(tx *Tx) (Reply, error) {
	c, blocked, err := tx.locks(o.Volume).load(o.Ino).Conflict(tx.Session, o.Lock)
	return &LockReply{Granted: !blocked, Conflict: c}, err
}
