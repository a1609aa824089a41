// One gateway at a time orders a certificate, and it may die meanwhile. So a lock is a lease: an
// entry that its holder keeps changing. Others take it once they have seen it unchanged for the
// length of the lease, on their own clocks. A second holder would only order a second certificate.

package credentials

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// certmagic holds the lock for days if a name points nowhere. The lease grows with its age, but
	// another gateway must still take over in time for a certificate within two minutes.
	minLease = 30 * time.Second
	maxLease = time.Minute
	// maxLockPause lies between two looks at a lock that another gateway holds.
	maxLockPause = 10 * time.Second

	// unlockDeadline is short, since a reload waits for it. The lease runs out anyway.
	unlockDeadline = 2 * time.Second
)

// lease is the entry of a lock.
type lease struct {
	Holder  string        `json:"holder"`
	Renewal int           `json:"renewal"`
	Length  time.Duration `json:"length_ns"`
}

func (l lease) encode() []byte {
	value, _ := json.Marshal(l) // numbers and a string cannot fail
	return value
}

// decodeLease takes a damaged entry for a short lease of nobody.
func decodeLease(value []byte) (l lease) {
	_ = json.Unmarshal(value, &l)
	l.Length = min(max(l.Length, minLease), maxLease)
	return l
}

type locks struct {
	registry registry.Client
	log      *slog.Logger
	id       string

	mu     sync.Mutex // guards the rest
	held   map[string]*holding
	seen   map[string]sighting // of others' locks
	closed bool
}

// holding is a lock that this process has or is asking for.
type holding struct {
	stop    context.CancelFunc
	renewer sync.WaitGroup
}

type sighting struct {
	value []byte
	since time.Time
}

func newLocks(r registry.Client, log *slog.Logger) *locks {
	return &locks{registry: r, log: log, id: rand.Text(), held: map[string]*holding{}, seen: map[string]sighting{}}
}

func lockKey(name string) string { return registry.Locks + keyring.Prefix + url.QueryEscape(name) }

var errClosed = errors.New("the gateway no longer follows the colony")

// Lock waits for the lock, and for a colony that is away, until the context ends.
func (l *locks) Lock(ctx context.Context, name string) error {
	for began := time.Now(); ; {
		granted, err := l.TryLock(ctx, name)
		if granted || errors.Is(err, errClosed) {
			return err
		}
		pause := min(max(time.Since(began)/30, retryPause/2), maxLockPause)
		if err := wait.For(ctx, pause); err != nil {
			return err
		}
	}
}

// TryLock implements certmagic.TryLocker.
func (l *locks) TryLock(ctx context.Context, name string) (bool, error) {
	alive, stop := context.WithCancel(context.WithoutCancel(ctx))
	h := &holding{stop: stop}
	l.mu.Lock()
	closed, free := l.closed, l.held[name] == nil
	if free && !closed {
		l.held[name] = h
	}
	l.mu.Unlock()
	if closed || !free {
		stop()
		if closed {
			return false, errClosed
		}
		return false, nil
	}
	granted, err := l.take(ctx, name)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !granted || l.closed {
		stop()
		delete(l.held, name)
		return false, err
	}
	delete(l.seen, name)
	h.renewer.Go(func() { l.renew(alive, name) })
	return true, nil
}

func (l *locks) take(ctx context.Context, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	e, err := l.registry.Get(ctx, lockKey(name))
	if err != nil {
		return false, err
	}
	// An entry of this process is left from an answer that was lost.
	old := decodeLease(e.Value)
	if len(e.Value) > 0 && old.Holder != l.id && l.unchangedFor(name, e.Value) < old.Length {
		return false, nil
	}
	err = l.registry.Swap(ctx, lockKey(name), e.Version, lease{l.id, old.Renewal + 1, minLease}.encode())
	if errors.Is(err, honeyant.Conflict) {
		return false, nil
	}
	return err == nil, err
}

func (l *locks) unchangedFor(name string, value []byte) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !bytes.Equal(l.seen[name].value, value) {
		l.seen[name] = sighting{value, time.Now()}
	}
	return time.Since(l.seen[name].since)
}

var errTaken = errors.New("another gateway has the lock")

func (l *locks) renew(ctx context.Context, name string) {
	began := time.Now()
	for pause := minLease / 3; wait.For(ctx, pause) == nil; {
		length := min(max(time.Since(began)/3, minLease), maxLease)
		limited, cancel := context.WithTimeout(ctx, callDeadline)
		err := l.registry.Update(limited, lockKey(name), func(value []byte) ([]byte, error) {
			old := decodeLease(value)
			if old.Holder != l.id {
				return nil, errTaken
			}
			return lease{l.id, old.Renewal + 1, length}.encode(), nil
		})
		cancel()
		switch {
		case errors.Is(err, errTaken):
			l.log.Warn("lock expired and was taken by another gateway", "code", string(logcode.StorageStolen), "name", name)
			return
		case err != nil:
			pause = retryPause
		default:
			pause = length / 3
		}
	}
}

// Unlock implements certmagic.Locker.
func (l *locks) Unlock(ctx context.Context, name string) error {
	l.mu.Lock()
	h, closed := l.held[name], l.closed
	l.mu.Unlock()
	switch {
	case closed:
		return nil
	case h == nil:
		return fmt.Errorf("the lock %s is not held", name)
	}
	err := l.release(ctx, name, h)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.held, name) // only now, or the release could hit the next holder in this process
	return err
}

func (l *locks) release(ctx context.Context, name string, h *holding) error {
	h.stop()
	h.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockDeadline)
	defer cancel()
	return l.registry.Update(ctx, lockKey(name), func(value []byte) ([]byte, error) {
		if decodeLease(value).Holder != l.id {
			return value, nil
		}
		return nil, nil
	})
}

func (l *locks) close() {
	var all sync.WaitGroup
	l.mu.Lock()
	l.closed = true
	for name, h := range l.held {
		all.Go(func() { _ = l.release(context.Background(), name, h) }) // the lease runs out anyway
	}
	l.mu.Unlock()
	all.Wait()
}
