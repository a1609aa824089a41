package record

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// MaxLogStores bounds the stores of a sync log.
const MaxLogStores = 16

// SyncLog is the record of TabSyncLog.
type SyncLog struct {
	ID        honeyant.ChunkID // it names the session that writes the log
	Stores    []honeyant.StoreID
	Done      uint64 // the records up to this one are committed
	Below     uint64 // so are the bytes of later ones before this offset
	Abandoned bool   // the session no longer has the bytes

	Replayed      honeyant.Time // when the replay ended; zero before
	Before, After Stamp         // the file around the replay

	Passed Pass // set while the session has not flushed a pass that the replay has applied

	rest string
}

// Pass is what a replay has left when it made a database's journal.
type Pass struct {
	Dir                 honeyant.Ino // 0: it has made none
	DirVersion, Version uint64
}

// Stamp identifies a file's content.
type Stamp struct {
	Size  uint64
	Mtime honeyant.Time
}

// StampOf returns the Stamp of a file.
func StampOf(a *honeyant.Attr) Stamp { return Stamp{a.Size, a.Mtime} }

// Open reports whether the log may hold bytes that the file lacks.
func (l *SyncLog) Open() bool { return l.Replayed == honeyant.Time{} }

// Fields encodes or decodes the record.
func (l *SyncLog) Fields(c *wire.Codec) {
	wire.Chunk(c, &l.ID)
	wire.Slice(c, &l.Stores, MaxLogStores, wire.Uint[honeyant.StoreID])
	wire.Uint(c, &l.Done)
	wire.Uint(c, &l.Below)
	c.Bool(&l.Abandoned)
	wire.Time(c, &l.Replayed)
	for _, s := range []*Stamp{&l.Before, &l.After} {
		wire.Uint(c, &s.Size)
		wire.Time(c, &s.Mtime)
	}
	wire.Uint(c, &l.Passed.Dir)
	wire.Uint(c, &l.Passed.DirVersion)
	wire.Uint(c, &l.Passed.Version)
	c.Keep(&l.rest)
}
