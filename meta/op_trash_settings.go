package meta

import (
	"cmp"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// EnableTrash starts keeping deleted files. Its caller must also purge them. See record.Trash for
// the fields. Only the leader runs it, from level 2 on.
type EnableTrash struct {
	Volume   honeyant.VolumeID
	MaxFiles uint64
	UID      uint32
	Suffix   string
}

// Code implements Op.
func (*EnableTrash) Code() Code { return CodeEnableTrash }

func (*EnableTrash) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *EnableTrash) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.MaxFiles)
	wire.Uint(c, &o.UID)
	c.String(&o.Suffix, 64)
}

func (o *EnableTrash) eval(tx *Tx) (Reply, error) {
	s := record.Trash{UID: o.UID, Suffix: o.Suffix}
	tx.load(record.TrashKey(o.Volume), s.Fields)
	s.MaxFiles = o.MaxFiles
	tx.store(record.TrashKey(o.Volume), s.Fields)
	return &Done{}, cmp.Or(NeedLevel(tx.Level, feature.Trash), record.CheckName("meta.EnableTrash", "-"+o.Suffix))
}

// SetRetention sets how long the trash keeps what is deleted below a directory from now on.
type SetRetention struct {
	Volume  honeyant.VolumeID
	Ino     honeyant.Ino
	Seconds int64 // 0: inherit from the parent; negative: keep nothing
}

// Code implements Op.
func (*SetRetention) Code() Code { return CodeSetRetention }

func (*SetRetention) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *SetRetention) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Int(c, &o.Seconds)
}

func (o *SetRetention) eval(tx *Tx) (Reply, error) {
	dir, err := tx.configurable("meta.SetRetention", o.Volume, o.Ino)
	if err == nil && dir.Retention != o.Seconds {
		dir.Retention = o.Seconds
		dir.Attr.Version++
		tx.putInode(o.Volume, dir)
	}
	return &Done{}, err
}

// GetRetention returns how long the trash keeps what is deleted in a directory.
type GetRetention struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
}

// Code implements Op.
func (*GetRetention) Code() Code { return CodeGetRetention }

func (*GetRetention) newReply() *RetentionReply { return new(RetentionReply) }

// Fields implements Op.
func (o *GetRetention) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
}

func (o *GetRetention) eval(tx *Tx) (Reply, error) {
	dir, err := tx.directory("meta.GetRetention", o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	for up := range tx.ancestors(o.Volume, dir) {
		if up.Retention != 0 {
			return &RetentionReply{up.Retention}, nil
		}
	}
	return &RetentionReply{int64(DefaultRetention / time.Second)}, nil
}

// RetentionReply holds a retention period.
type RetentionReply struct {
	Seconds int64 // negative: the trash is off
}

// Fields implements Reply.
func (r *RetentionReply) Fields(c *wire.Codec) { wire.Int(c, &r.Seconds) }
