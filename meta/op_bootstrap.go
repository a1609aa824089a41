package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Bootstrap gives an empty cluster its ID, its first volume and that volume's root directory. It
// returns Exist if the cluster already has them.
type Bootstrap struct {
	Cluster string
	UID     uint32 // owner of the root directory
	GID     uint32
}

// Code implements Op.
func (*Bootstrap) Code() Code { return CodeBootstrap }

func (*Bootstrap) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *Bootstrap) Fields(c *wire.Codec) {
	c.String(&o.Cluster, 64)
	wire.Uint(c, &o.UID)
	wire.Uint(c, &o.GID)
}

func (o *Bootstrap) eval(tx *Tx) (Reply, error) {
	const op = "meta.Bootstrap"
	if tx.count(record.CounterIncarnation) != 0 {
		return nil, honeyant.E(op, honeyant.Exist, o.Cluster, nil)
	}
	if o.Cluster == "" {
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("no cluster ID"))
	}
	tx.setCount(record.CounterIncarnation, 1)
	tx.setCount(record.CounterInode, uint64(honeyant.RootIno))
	tx.put(record.NameKey(record.TabSetting, SettingCluster), []byte(o.Cluster))
	vol := volumeRecord{Name: "main"}
	tx.store(record.VolumeKey(record.TabVolume, honeyant.MainVolume, 0), vol.fields)
	root := record.Inode{
		Attr: honeyant.Attr{
			Ino: honeyant.RootIno, Mode: honeyant.ModeDir | 0o755, Nlink: 2, UID: o.UID, GID: o.GID,
			Atime: tx.Now, Mtime: tx.Now, Ctime: tx.Now, Version: 1,
		},
		Parent: honeyant.RootIno,
	}
	tx.store(record.InoKey(record.TabInode, honeyant.MainVolume, honeyant.RootIno), root.Fields)
	tx.usage(honeyant.MainVolume, func(u *record.StatFS) { u.Inodes++ })
	return &Done{}, nil
}
