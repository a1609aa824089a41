package fileserver

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"path"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

// locks are the locks held by this machine's processes. Each is a flock on the volume, which the
// whole colony sees, with a TTL that only this daemon knows. They end with the daemon's session.
type locks struct {
	mu     sync.Mutex
	held   map[string]*held // by path
	closed bool
}

type held struct {
	owner   string
	volume  *vfs.Volume
	ino     honeyant.Ino
	lock    filelock.Lock
	session honeyant.SessionID
	expire  *time.Timer
}

// giveLimit is the timeout for releasing a lock.
const giveLimit = 10 * time.Second

// take gets or renews a lock for ttl.
func (l *locks) take(ctx context.Context, v *vfs.Volume, p, owner string, ttl time.Duration) (bool, error) {
	session := v.Session()
	l.mu.Lock()
	h, ok := l.held[p]
	if ok && h.session != session { // the lock ended with its session; a renewal must not hide that
		delete(l.held, p)
		h.expire.Stop()
		ok = false
	}
	if ok && h.owner == owner && h.expire.Reset(ttl) {
		l.mu.Unlock()
		return true, nil
	}
	l.mu.Unlock()
	if ok && h.owner != owner {
		return false, nil
	}
	ino, err := lockFile(ctx, v, p)
	if err != nil {
		return false, err
	}
	var id [8]byte
	rand.Read(id[:])
	lock := filelock.Lock{Kind: filelock.Flock, Write: true, Owner: binary.LittleEndian.Uint64(id[:]), PID: 1, End: math.MaxInt64}
	err = v.SetLock(vfs.UnderSession(ctx, session), ino, lock, false)
	if errors.Is(err, honeyant.Conflict) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	h = &held{owner: owner, volume: v, ino: ino, lock: lock, session: session}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false, honeyant.E("fileapi.lock", honeyant.Unavailable, p, errors.New("the daemon stops"))
	}
	h.expire = time.AfterFunc(ttl, func() { l.drop(p, h) })
	l.held[p] = h
	return true, nil
}

// lockFile returns the file that represents a lock, and creates it if needed.
func lockFile(ctx context.Context, v *vfs.Volume, p string) (honeyant.Ino, error) {
	dir, err := makeDirs(ctx, v, path.Dir(p))
	if err != nil {
		return 0, err
	}
	a, err := v.Lookup(ctx, dir, path.Base(p))
	if errors.Is(err, honeyant.NotExist) {
		a, err = v.Make(ctx, vfs.NewNode{Parent: dir, Name: path.Base(p), Mode: honeyant.ModeFile | 0o600})
		if errors.Is(err, honeyant.Exist) {
			a, err = v.Lookup(ctx, dir, path.Base(p))
		}
	}
	return a.Ino, err
}

// give releases a lock if owner holds it.
func (l *locks) give(p, owner string) error {
	l.mu.Lock()
	h, ok := l.held[p]
	l.mu.Unlock()
	if !ok || h.owner != owner {
		return nil
	}
	return l.drop(p, h)
}

func (l *locks) drop(p string, h *held) error {
	l.mu.Lock()
	if l.held[p] != h {
		l.mu.Unlock()
		return nil
	}
	delete(l.held, p)
	h.expire.Stop()
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), giveLimit)
	defer cancel()
	return h.volume.Unlock(ctx, h.ino, h.lock)
}

// close releases all locks and refuses new ones.
func (l *locks) close(ctx context.Context) {
	l.mu.Lock()
	l.closed = true
	all := l.held
	l.held = map[string]*held{}
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, giveLimit)
	defer cancel()
	for _, h := range all {
		h.expire.Stop()
		h.volume.Unlock(ctx, h.ino, h.lock) // after a failure, the lock ends with the session
	}
}
