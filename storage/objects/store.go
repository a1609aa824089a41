// Package objects stores chunks as objects in a bucket. Each frame is encrypted and verified by
// itself, so any range can be read. The format is in doc/format/bucket.md.
//
// Errors have the kinds NotExist and Corrupt only where a stored object is known to be missing or
// damaged, or has been archived. A full bucket is NoSpace, and one that fails in any other way is
// Unavailable.
package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/chunk"
)

// Options configure a Store.
type Options struct {
	Key        []byte
	Plain      bool                // do not encrypt file data
	NoReadBack bool                // check uploads only by their size and ETag
	Memory     *semaphore.Weighted // bounds the bytes being uploaded; at least one chunk
	OnFailure  func(error)         // called with the reason when the bucket fails; may be nil

	// The rest may be nil.
	ReadOnly  error                       // why Put and Delete refuse
	MayDelete func(context.Context) error // is asked before each deletion
	Guard     Guard
	// Current returns the store for the bucket's settings, loaded at most maxAge ago. That is the
	// same one while they stay the same.
	Current func(ctx context.Context, maxAge time.Duration) (*Store, error)
	Former  *Store                      // the location before an unfinished move
	Moved   func(context.Context) error // is called when nothing needs Former any more
}

// settingsValid lets a stream of uploads share the look at the settings that precedes each.
const settingsValid = time.Second

// Store holds the chunks in one bucket. It is safe for concurrent use.
type Store struct {
	client  *bucket.Client
	o       Options
	indexes *indexCache
}

// New returns a store.
func New(client *bucket.Client, o Options) *Store {
	if o.Memory == nil {
		o.Memory = semaphore.NewWeighted(honeyant.ChunkSize)
	}
	return &Store{client, o, &indexCache{of: map[Name]*index{}}}
}

type (
	frameBuffer  [honeyant.FrameSize + sealedOverhead]byte
	objectBuffer [honeyant.ChunkSize / honeyant.FrameSize * len(frameBuffer{})]byte
)

var (
	framePool  = sync.Pool{New: func() any { return new(frameBuffer) }}
	objectPool = sync.Pool{New: func() any { return new(objectBuffer) }}
)

// Damaged reports whether err says that an object is missing or corrupt.
func Damaged(err error) bool {
	kind := honeyant.KindOf(err)
	return kind == honeyant.NotExist || kind == honeyant.Corrupt
}

// failure maps an error of the client to this package's kinds.
func (s *Store) failure(err error) error {
	if err == nil || Damaged(err) {
		return err
	}
	if errors.Is(err, bucket.ErrArchived) { // no retry helps, and the other objects may be fine
		return honeyant.E("objects.Read", honeyant.Corrupt, s.client.Location().String(), bucket.ErrArchived)
	}
	return s.unavailable(err)
}

func (s *Store) unavailable(err error) error {
	cause := bucket.Reason(err)
	if s.o.OnFailure != nil && !errors.Is(err, honeyant.Interrupted) {
		s.o.OnFailure(cause)
	}
	kind := honeyant.Unavailable
	if errors.Is(err, honeyant.NoSpace) {
		kind = honeyant.NoSpace
	}
	return honeyant.E("objects.Store", kind, s.client.Location().String(), cause)
}

// refusal is for a cause outside the bucket. It is not wrapped: a missing setting or marker must
// not look like a missing object.
func (s *Store) refusal(cause error) error {
	return honeyant.E("objects.Store", honeyant.Unavailable, s.client.Location().String(), errors.New(honeyant.Plain(cause)))
}

// Writable returns why the colony may not change the bucket, or nil.
func (s *Store) Writable(ctx context.Context) error {
	_, err := s.writable(ctx)
	return err
}

// writable returns the current store, if that may be changed.
func (s *Store) writable(ctx context.Context) (*Store, error) {
	s, err := s.current(ctx, settingsValid)
	if err == nil && s.o.ReadOnly != nil {
		err = s.refusal(s.o.ReadOnly)
	}
	if err == nil {
		err = s.mayChange(ctx)
	}
	return s, err
}

// Put uploads a chunk whose bytes fill supplies. It does not trust the bucket's acknowledgement: it
// checks the object's size and ETag afterwards, or with readBack downloads all of it. If the bucket
// has moved meanwhile, it uploads again.
func (s *Store) Put(ctx context.Context, id honeyant.ChunkID, sum honeyant.ChunkSum, fill func([]byte) error, readBack bool) (honeyant.Generation, error) {
	if sum.Length == 0 || sum.Length > honeyant.ChunkSize {
		return 0, honeyant.E("objects.Put", honeyant.Invalid, id.String(), fmt.Errorf("%d bytes", sum.Length))
	}
	n := newName(id, int(sum.Length))
	return n.Generation, s.wherever(ctx, func(to *Store) error { return to.put(ctx, n, sum, fill, readBack) })
}

// wherever calls put with the current store, and again if the bucket has moved meanwhile.
func (s *Store) wherever(ctx context.Context, put func(to *Store) error) error {
	for {
		to, err := s.writable(ctx)
		if err == nil {
			err = put(to)
		}
		if err == nil {
			s, err = to.current(ctx, 0)
		}
		if err != nil || s.o.ReadOnly == nil && s.client.Location() == to.client.Location() {
			return err
		}
	}
}

func (s *Store) put(ctx context.Context, n Name, sum honeyant.ChunkSum, fill func([]byte) error, readBack bool) error {
	if err := s.announce(ctx, n); err != nil {
		return err
	}
	sent, err := s.upload(ctx, n, &sum, fill)
	if err != nil {
		return err
	}
	if !readBack || s.o.NoReadBack {
		return s.confirmed(s.described(ctx, sent))
	}
	stored, err := s.verify(ctx, n)
	return s.confirmed(stored == sum, err)
}

// described reports whether the bucket describes an object as it was sent.
func (s *Store) described(ctx context.Context, sent bucket.Object) (same bool, err error) {
	stored, err := s.client.Head(ctx, sent.Key)
	return stored.Size == sent.Size && stored.ETag == sent.ETag, s.failure(err)
}

// confirmed turns the outcome of the check after an upload into that of the upload.
func (s *Store) confirmed(same bool, err error) error {
	if Damaged(err) || err == nil && !same {
		err = s.unavailable(bucket.ErrNotStored)
	}
	return err
}

// upload encodes and stores the bytes of fill, which must match sum if there is one.
func (s *Store) upload(ctx context.Context, n Name, sum *honeyant.ChunkSum, fill func([]byte) error) (sent bucket.Object, err error) {
	if err := s.o.Memory.Acquire(ctx, int64(n.Length())); err != nil {
		return sent, honeyant.E("objects.Put", honeyant.Unavailable, n.ID.String(), err)
	}
	defer s.o.Memory.Release(int64(n.Length()))
	var object []byte
	if n.Length() == honeyant.ChunkSize {
		buffer := objectPool.Get().(*objectBuffer)
		defer objectPool.Put(buffer)
		object = buffer[:s.size(n)]
	} else {
		object = make([]byte, s.size(n))
	}
	if err := s.encode(object, n, n.Length(), sum, fill); err != nil {
		return sent, err
	}
	return s.send(ctx, n, object)
}

func (s *Store) send(ctx context.Context, n Name, object []byte) (sent bucket.Object, err error) {
	if sent, err = s.client.Put(ctx, n.Key(), object); err != nil {
		return sent, s.unavailable(err)
	}
	return sent, nil
}

// encode fills room, which has the chunk's encoded size, with its frames.
func (s *Store) encode(room []byte, n Name, length int, sum *honeyant.ChunkSum, fill func([]byte) error) error {
	c, err := s.codec(n)
	if err != nil {
		return err
	}
	// Encode in place. The data sits at the end of the buffer, so the encoded frames never
	// overwrite unread bytes.
	data := room[len(room)-length:]
	if err := fill(data); err != nil {
		return err
	}
	if sum != nil && chunk.SumOf(n.ID, data) != *sum {
		return honeyant.E("objects.Put", honeyant.Corrupt, n.ID.String(), errors.New("the source has other bytes"))
	}
	scratch := framePool.Get().(*frameBuffer)
	defer framePool.Put(scratch)
	room = room[:0]
	for frame := range chunk.Frames(uint32(length)) {
		got := copy(scratch[:honeyant.FrameSize], data[frame*honeyant.FrameSize:])
		room = c.encode(room, frame, scratch[:got])
	}
	return nil
}

// ReadAt fills p with verified bytes of a chunk, in one request. The first read in a pack also
// fetches its index.
func (s *Store) ReadAt(ctx context.Context, n Name, p []byte, offset int) error {
	return s.anywhere(ctx, func(s *Store) error {
		e, _, err := s.locate(ctx, n)
		if err != nil {
			return err
		}
		if offset+len(p) > int(e.length) {
			return honeyant.E("objects.ReadAt", honeyant.Invalid, n.Key(), fmt.Errorf("%d bytes at %d", len(p), offset))
		}
		return s.frames(ctx, n, e, offset/honeyant.FrameSize, chunk.Frames(uint32(offset+len(p))), func(frame int, data []byte) {
			at := frame*honeyant.FrameSize - offset
			copy(p[max(at, 0):], data[max(-at, 0):])
		})
	})
}

// Verify downloads a chunk and returns its sum.
func (s *Store) Verify(ctx context.Context, n Name) (sum honeyant.ChunkSum, err error) {
	err = s.anywhere(ctx, func(s *Store) (err error) {
		sum, err = s.verify(ctx, n)
		return err
	})
	return sum, err
}

func (s *Store) verify(ctx context.Context, n Name) (honeyant.ChunkSum, error) {
	if n.Packed() { // a restore has no cached index
		if _, err := s.readIndex(ctx, n.Object()); err != nil {
			return honeyant.ChunkSum{}, err
		}
	}
	e, _, err := s.locate(ctx, n)
	if err != nil {
		return honeyant.ChunkSum{}, err
	}
	crcs := make([]uint32, chunk.Frames(e.length))
	err = s.frames(ctx, n, e, 0, len(crcs), func(frame int, data []byte) { crcs[frame] = chunk.FrameCRC(n.ID, uint32(frame), data) })
	return chunk.SumOfCRCs(e.length, crcs), err
}

// frames downloads the frames in [next, end) and passes each to use. It buffers one at a time.
func (s *Store) frames(ctx context.Context, n Name, e entry, next, end int, use func(frame int, data []byte)) error {
	c, err := s.codec(n)
	if err != nil {
		return err
	}
	scratch := framePool.Get().(*frameBuffer)
	defer framePool.Put(scratch)
	stride, size := honeyant.FrameSize+s.overhead(n), s.encodedSize(n, int(e.length))
	corrupt := func() error {
		return honeyant.E("objects.Read", honeyant.Corrupt, n.Key(), fmt.Errorf("frame %d is damaged or cut off", next))
	}
	suspect := -1
	consume := func(body io.Reader, length int) (done int, err error) {
		for ; next < end; next++ {
			stored := scratch[:min(stride, size-next*stride)]
			if done+len(stored) > length {
				return done, corrupt()
			}
			if _, err := io.ReadFull(body, stored); err != nil {
				return done, err
			}
			data, ok := c.decode(next, stored)
			if !ok && suspect == next {
				return done, corrupt()
			} else if !ok {
				suspect = next // fetch it once more
				return done, errors.New("data was damaged in transit")
			}
			use(next, data)
			done += len(stored)
		}
		return done, nil
	}
	_, err = s.client.Stream(ctx, n.Key(), "", int64(e.offset)+int64(next*stride), min(end*stride, size)-next*stride, consume)
	if err == nil && next < end {
		return corrupt()
	}
	return s.failure(err)
}

// Check confirms that a chunk's object exists and has the right size, without downloading it.
func (s *Store) Check(ctx context.Context, n Name) error {
	return s.anywhere(ctx, func(s *Store) error { return s.check(ctx, n) })
}

func (s *Store) check(ctx context.Context, n Name) error {
	_, size, err := s.locate(ctx, n)
	if err != nil {
		return err
	}
	o, err := s.client.Head(ctx, n.Key())
	if errors.Is(err, honeyant.NotExist) { // only GET tells a missing object from a missing bucket
		if _, err = s.client.ReadAt(ctx, n.Key(), "", make([]byte, 1), 0); err == nil {
			o, err = s.client.Head(ctx, n.Key())
		}
	}
	if err == nil && o.Size != int64(size) {
		return honeyant.E("objects.Check", honeyant.Corrupt, n.Key(), fmt.Errorf("%d bytes instead of %d", o.Size, size))
	}
	return s.failure(err)
}

// Delete removes an object. A missing one is not an error. It refuses a member of a pack.
func (s *Store) Delete(ctx context.Context, n Name) error {
	if n != n.Object() {
		return honeyant.E("objects.Delete", honeyant.Invalid, n.ID.String(), errors.New("it shares its object with other chunks"))
	}
	s, err := s.writable(ctx)
	if err != nil {
		return err
	}
	if s.Spares(n) {
		return s.refusal(errors.New("another copy of the colony may still need the object"))
	}
	if s.o.MayDelete != nil {
		if err := s.o.MayDelete(ctx); err != nil {
			return s.refusal(err)
		}
	}
	err = s.client.Delete(ctx, n.Key())
	if errors.Is(err, bucket.ErrKept) { // no failure of the bucket: it still takes uploads
		return honeyant.E("objects.Delete", honeyant.Unavailable, s.client.Location().String(), bucket.Reason(err))
	}
	return s.failure(err)
}

// Listed is an object in a listing.
type Listed struct {
	Name
	Whole bool // it has the right size
	Size  int64
}

// List yields the objects under Chunks, Backups or Packs in order of their IDs, and skips foreign
// keys. It does not yield the members of packs. An error ends the sequence.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[Listed, error] {
	return s.list(ctx, bucket.Query{Prefix: prefix})
}

func (s *Store) list(ctx context.Context, first bucket.Query) iter.Seq2[Listed, error] {
	return func(yield func(Listed, error) bool) {
		for q := first; ; {
			page, err := s.client.List(ctx, q)
			if err != nil {
				yield(Listed{}, s.unavailable(err))
				return
			}
			for _, o := range page.Objects {
				if n, ok := ParseKey(o.Key); ok && !yield(Listed{n, s.whole(n, o.Size), o.Size}, nil) {
					return
				}
			}
			if q.Token = page.Next; q.Token == "" {
				return
			}
		}
	}
}

// Incarnation returns the highest incarnation among the chunks, or known if that is higher.
func (s *Store) Incarnation(ctx context.Context, known uint32) (uint32, error) {
	known, err := s.incarnationUnder(ctx, Chunks, known)
	if err != nil {
		return known, err
	}
	return s.incarnationUnder(ctx, Packs, known)
}

func (s *Store) incarnationUnder(ctx context.Context, prefix string, known uint32) (uint32, error) {
	for {
		was := known
		for o, err := range s.list(ctx, bucket.Query{Prefix: prefix, After: fmt.Sprintf("%s%08x", prefix, known+1)}) {
			if err != nil {
				return known, err
			}
			known = max(known, o.ID.Incarnation())
			break // the next listing skips the rest of that incarnation
		}
		if known == was {
			return known, nil
		}
	}
}
