package consistency

// A digest covers millions of records, while the replica goes on applying the log. So a pass reads
// a snapshot in pages, keeps nothing of them, and sleeps in between. It begins only when the leader
// asks: a start replays old marks, and a new leader may not need its first one.

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	pageBytes    = 256 << 10
	passSpeed    = 8 << 20         // bytes per second at most, unless a person waits
	unaskedAfter = 2 * time.Minute // then a pass gives up its snapshot
)

// Snapshot is the state at a mark.
type Snapshot interface {
	Scan(lower, upper []byte, fn func(key, value []byte) bool) error
	Close() error
}

// pass computes the digest at one mark.
type pass struct {
	at      meta.Position
	gaps    []gap // of the replica at the mark; for the Replica
	cancel  context.CancelFunc
	unasked *time.Timer
	asked   chan struct{} // holds one token once the leader has asked
	hurried atomic.Bool
	vetted  atomic.Bool // this replica made the mark as a new leader, and has not compared at it
	records atomic.Uint64

	done   chan struct{}
	digest string // set before done is closed, like err
	err    error
}

// startPass owns the snapshot. It calls worked with the time that it has spent reading.
func startPass(at meta.Position, s Snapshot, worked func(time.Duration)) *pass {
	ctx, cancel := context.WithCancel(context.Background())
	p := &pass{at: at, cancel: cancel, asked: make(chan struct{}, 1), done: make(chan struct{})}
	p.unasked = time.AfterFunc(unaskedAfter, cancel)
	go func() {
		defer close(p.done)
		defer p.unasked.Stop()
		select {
		case <-p.asked:
			began := time.Now()
			p.digest, p.err = p.read(ctx, s)
			worked(time.Since(began))
		case <-ctx.Done():
			p.err = ctx.Err()
		}
		p.err = errors.Join(p.err, s.Close())
	}()
	return p
}

// ask starts the pass, or keeps it going.
func (p *pass) ask(hurry bool) {
	if wait.Over(p.done) {
		return
	}
	p.unasked.Reset(unaskedAfter)
	p.hurried.Store(hurry)
	wait.Wake(p.asked)
}

// read returns the digest of the position and of all records.
func (p *pass) read(ctx context.Context, s Snapshot) (string, error) {
	sum := sha256.New()
	sum.Write(binary.AppendUvarint(binary.AppendUvarint(nil, p.at.Epoch), p.at.Seq))
	var from []byte
	for ctx.Err() == nil {
		next, err := p.readPage(s, from, sum)
		if err != nil {
			return "", err
		}
		if next == nil {
			return hex.EncodeToString(sum.Sum(nil)), nil
		}
		from = next
		if !p.hurried.Load() {
			_ = wait.For(ctx, pageBytes*time.Second/passSpeed) // the loop looks at ctx
		}
	}
	return "", ctx.Err()
}

// readPage hashes a page of records. It returns the first key of the next page, or nil at the end.
func (p *pass) readPage(s Snapshot, from []byte, sum hash.Hash) (next []byte, err error) {
	var lengths []byte
	size := 0
	err = s.Scan(from, nil, func(key, value []byte) bool {
		if size >= pageBytes {
			next = append(next, key...)
			return false
		}
		if len(key) == 1 && key[0] == record.TabApplied {
			return true // each replica encodes this record itself
		}
		lengths = binary.AppendUvarint(lengths[:0], uint64(len(key)))
		lengths = binary.AppendUvarint(lengths, uint64(len(value)))
		sum.Write(lengths)
		sum.Write(key)
		sum.Write(value)
		size += len(key) + len(value)
		p.records.Add(1)
		return true
	})
	return next, err
}
