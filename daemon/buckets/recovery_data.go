package buckets

import (
	"bytes"
	"context"
	"iter"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

// countAbsent returns how many live chunks a backup expects in the bucket, and does not find there.
func (r *Recovery) countAbsent(ctx context.Context, f *backup.Found) (uint64, error) {
	job.Tell(ctx, "looking for the file data in the bucket", 0, 0)
	next, stop := iter.Pull2(r.Objects().List(ctx, objects.Chunks))
	defer stop()
	look := &dataLook{next: next, hasPack: r.hasPack(ctx), absent: map[honeyant.StoreID]uint64{}}
	look.at, look.err, look.more = next()

	chunks := record.VolumeKey(record.TabChunk, honeyant.MainVolume, 0)
	settings := meta.SettingKey(configSetting)
	var all Configs
	err := f.Read(func(key, value []byte) (err error) {
		id, isChunk := bytes.CutPrefix(key, chunks)
		switch {
		case isChunk && len(id) == len(honeyant.ChunkID{}):
			err = look.count(honeyant.ChunkID(id), value)
		case bytes.Equal(key, settings):
			all, err = setting.Decode[Configs](configSetting, value)
		}
		return err
	})
	c := all.find(func(c Config) bool { return c.ID == r.marker.ID })
	if c == nil {
		return 0, err
	}
	return look.absent[c.Store], err
}

// dataLook compares chunk records with a bucket's listing. Both come in the order of the IDs.
type dataLook struct {
	next    func() (objects.Listed, error, bool)
	at      objects.Listed
	err     error
	more    bool
	hasPack func(objects.Name) (bool, error)

	// absent counts for all stores, since a later record tells which of them the bucket is.
	absent map[honeyant.StoreID]uint64
}

// count notes the sound replicas of a chunk that the bucket lacks.
func (l *dataLook) count(id honeyant.ChunkID, raw []byte) error {
	var c record.Chunk
	err := wire.Unmarshal(raw, c.Fields)
	if err != nil || c.Count == 0 {
		return err
	}
	if l.lists(id) || l.err != nil {
		return l.err
	}
	for _, r := range c.Replicas {
		if r.Bad || r.Dropping {
			continue
		}
		n, there := objects.Name{ID: id, Generation: r.Generation}, false
		if n.Packed() {
			there, err = l.hasPack(n)
		}
		if err != nil {
			return err
		}
		if !there {
			l.absent[r.Store]++
		}
	}
	return nil
}

// lists reports whether the bucket has a whole object of a chunk. The colony adopts any generation.
func (l *dataLook) lists(id honeyant.ChunkID) bool {
	for l.more && l.err == nil && (!l.at.Whole || bytes.Compare(l.at.ID[:], id[:]) < 0) {
		l.at, l.err, l.more = l.next()
	}
	return l.more && l.at.ID == id
}
