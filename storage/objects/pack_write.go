package objects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	fillsAtOnce = 8 // members of one pack
	downloads   = 2 // of bytes that seem damaged, since that may have happened in transit
)

// PutPack uploads chunks of files as one object, reads it back, and returns the generation of them
// all. They must be of one incarnation. fill supplies their bytes, and is called concurrently.
func (s *Store) PutPack(ctx context.Context, members []honeyant.ChunkRef, fill func(honeyant.ChunkRef, []byte) error) (honeyant.Generation, error) {
	if err := checkMembers(members); err != nil {
		return 0, honeyant.E("objects.PutPack", honeyant.Invalid, "", err)
	}
	pack := newPack(members[0].ID)
	return pack.Generation, s.wherever(ctx, func(to *Store) error { return to.putPack(ctx, pack, members, fill) })
}

func checkMembers(members []honeyant.ChunkRef) error {
	var total int64
	for _, m := range members {
		if m.Sum.Length == 0 || m.ID.IsBackup() || m.ID.Incarnation() != members[0].ID.Incarnation() || (Name{m.ID, firstPack}).IsPack() {
			return fmt.Errorf("chunk %s does not belong in this pack", m.ID)
		}
		total += int64(m.Sum.Length)
	}
	if len(members) == 0 || len(members) > PackMembers || total > PackBytes {
		return fmt.Errorf("%d chunks of %d bytes", len(members), total)
	}
	return nil
}

func (s *Store) putPack(ctx context.Context, pack Name, members []honeyant.ChunkRef, fill func(honeyant.ChunkRef, []byte) error) error {
	c, err := s.sealer(pack.Key())
	if err != nil {
		return err
	}
	entries := make([]entry, len(members))
	for i, m := range members {
		entries[i] = entry{id: m.ID, length: m.Sum.Length}
	}
	x := s.layOut(pack, entries)
	err = s.uploadPack(ctx, pack, x.size, func(object []byte) error {
		x.encode(object[:0], c)
		fills, failed := errgroup.WithContext(ctx)
		fills.SetLimit(fillsAtOnce)
		for i, m := range members {
			fills.Go(worker.Guard(ctx, func() error {
				if err := failed.Err(); err != nil {
					return err
				}
				n, length := Name{m.ID, pack.Generation}, int(m.Sum.Length)
				room := object[entries[i].offset:][:s.encodedSize(n, length)]
				return s.encode(room, n, length, &m.Sum, func(p []byte) error { return fill(m, p) })
			}))
		}
		return fills.Wait()
	})
	if err == nil {
		s.indexes.put(pack, x)
	}
	return err
}

// uploadPack stores the object that build makes, and checks that the bucket has it.
func (s *Store) uploadPack(ctx context.Context, pack Name, size int, build func(object []byte) error) error {
	sent, digest, err := s.sendPack(ctx, pack, size, build)
	if err != nil {
		return err
	}
	if s.o.NoReadBack {
		return s.confirmed(s.described(ctx, sent))
	}
	same := false
	for try := 0; try < downloads && !same && err == nil; try++ {
		hash := sha256.New()
		_, err = s.client.Stream(ctx, sent.Key, "", 0, size, func(body io.Reader, length int) (int, error) {
			n, err := io.CopyN(hash, body, int64(length))
			return int(n), err
		})
		same = bytes.Equal(hash.Sum(nil), digest[:])
	}
	return s.confirmed(same, s.failure(err))
}

func (s *Store) sendPack(ctx context.Context, pack Name, size int, build func([]byte) error) (sent bucket.Object, digest [sha256.Size]byte, err error) {
	weight := int64(min(size, PackBytes))
	if err := s.o.Memory.Acquire(ctx, weight); err != nil {
		return sent, digest, honeyant.E("objects.PutPack", honeyant.Unavailable, pack.Key(), err)
	}
	defer s.o.Memory.Release(weight)
	object := make([]byte, size)
	if err := build(object); err != nil {
		return sent, digest, err
	}
	sent, err = s.send(ctx, pack, object)
	return sent, sha256.Sum256(object), err
}

// fetchPack copies a pack from the former location. It copies a damaged one too, for the sake of
// its sound members.
func (s *Store) fetchPack(ctx context.Context, pack Listed) error {
	err := s.uploadPack(ctx, pack.Name, int(pack.Size), func(object []byte) error {
		for range downloads {
			_, err := s.o.Former.client.ReadAt(ctx, pack.Key(), "", object, 0)
			if err != nil || s.intact(pack.Name, object) {
				return s.o.Former.failure(err)
			}
		}
		return nil
	})
	if errors.Is(err, honeyant.NotExist) {
		return nil
	}
	return err
}
