package extract

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

const (
	cacheBytes    = 4 << 20
	memtableBytes = 2 << 20
	batchBytes    = 256 << 10
	// spareBytes stay free on the scratch disk, which may also hold a daemon's metadata.
	spareBytes = 128 << 20
)

// Scratch is a temporary database for the metadata of a point. Its key is only in this process, so
// nobody can read what a killed command leaves behind. It is safe for concurrent use.
type Scratch struct {
	dir string
	db  *pebblekv.DB
}

// NewScratch makes an empty database in $TMPDIR, or in /var/tmp, since /tmp is often in memory.
func NewScratch() (*Scratch, error) {
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "honeyant-extract-")
	if err != nil {
		return nil, fmt.Errorf("%w; set TMPDIR to a directory with room for the metadata", err)
	}
	key, _ := diskkey.Generate()
	db, err := pebblekv.Open(dir, pebblekv.Options{
		CacheBytes: cacheBytes, MemtableBytes: memtableBytes,
		FS: pebblekv.EncryptFS(vfs.Default, key), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &Scratch{dir: dir, db: db}, nil
}

// Close deletes the database.
func (s *Scratch) Close() error { return errors.Join(s.db.Close(), os.RemoveAll(s.dir)) }

// Unpack reads the metadata of a point.
func (s *Scratch) Unpack(ctx context.Context, p *Point) error {
	disk, err := vfs.Default.GetDiskUsage(s.dir)
	if need := p.Bytes + spareBytes; err == nil && disk.AvailBytes < need {
		return fmt.Errorf("%s lacks room for the metadata; set TMPDIR to a directory with %s free", s.dir, human.Size(int64(need)))
	}
	return s.fill(p.Records, func(done uint64) { job.Tell(ctx, "reading the metadata", done, p.Bytes) })
}

func (s *Scratch) fill(records Records, progress func(bytes uint64)) error {
	batch := &kv.Batch{}
	var done uint64
	err := records(func(key, value []byte) error {
		batch.Put(bytes.Clone(key), bytes.Clone(value))
		done += uint64(len(key) + len(value))
		if batch.Size() < batchBytes {
			return nil
		}
		progress(done)
		defer batch.Reset()
		return s.db.Apply(batch)
	})
	if err != nil {
		return err
	}
	return s.db.Apply(batch)
}

// Do implements meta.Doer, for operations that only read.
func (s *Scratch) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	reply, _, err := meta.Eval(s.db, meta.Env{Level: wire.Newest}, op)
	return reply, err
}
