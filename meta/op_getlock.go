package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
)

// GetLock reports whether Lock would be granted (F_GETLK).
type GetLock struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Lock   filelock.Lock
}

// Code implements Op.
func (*GetLock) Code() Code { return CodeGetLock }

func (*GetLock) newReply() *LockReply { return new(LockReply) }

// Fields implements Op.
func (o *GetLock) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	o.Lock.Fields(c)
}

func (o *GetLock) eval(tx *Tx) (Reply, error) {
	if _, err := tx.inode("meta.GetLock", o.Volume, o.Ino); err != nil {
		return nil, err
	}
	list := tx.locks(o.Volume).load(o.Ino)
	unlocked := len(list) == 0 && tx.Level >= feature.LockLeases
	c, ok, err := list.Expire(tx.Now).Conflict(tx.Session, o.Lock)
	return &LockReply{Granted: !ok, Conflict: c, Unlocked: unlocked}, err
}
