package webdav

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/served"
)

// locks are those of package webdav under names that are URNs and never used again, also by the
// next process: a client that missed a restart must not take another's lock for its own.
type locks struct {
	inner  webdav.LockSystem // of NewMemLS: it knows tokens only, and any of several is enough for it
	prefix string

	mu   sync.Mutex               // guards the rest
	busy map[string]chan struct{} // names that requests change now; closed when one is done
	ends map[string]lease         // of clients' locks, by inner's token
}

// lease is how long a lock lasts without its client, and whose it is.
type lease struct {
	end  time.Time
	who  string
	root string
}

// cost counts a deep lock as several: package webdav keeps a node for each level above it.
func (l lease) cost() int { return 1 + strings.Count(l.root, "/")/levelsPerLock }

// Locks cost memory until they run out.
const (
	levelsPerLock = 16
	maxLocks      = 2000
	maxOwner      = 4 << 10 // bytes of what a client says of itself
)

func newLocks() *locks {
	var id [10]byte
	rand.Read(id[:])
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // a random UUID whose last part counts
	return &locks{inner: webdav.NewMemLS(), busy: map[string]chan struct{}{}, ends: map[string]lease{}, prefix: fmt.Sprintf("urn:uuid:%x-%x-%x-%x-", id[:4], id[4:6], id[6:8], id[8:])}
}

func (l *locks) outside(token string) string {
	n, _ := strconv.ParseUint(token, 10, 48) // as NewMemLS counts them
	return fmt.Sprintf("%s%012x", l.prefix, n)
}

// inside answers "" for a lock of others, which is none.
func (l *locks) inside(token string) string {
	digits, ok := strings.CutPrefix(token, l.prefix)
	n, err := strconv.ParseUint(digits, 16, 64)
	if !ok || err != nil {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// turn is how long a request waits for another one that changes the same name. Package webdav would
// refuse it at once, and clients that make the same directory twice at a time, as rclone does,
// would go slowly from then on.
const turn = 10 * time.Second

// take waits until no other request changes name, and answers how to let the next one go on; nil if
// it took too long.
func (l *locks) take(ctx context.Context, name string) (done func()) {
	timer := time.NewTimer(turn)
	defer timer.Stop()
	for {
		l.mu.Lock()
		other, ok := l.busy[name]
		if !ok {
			mine := make(chan struct{})
			l.busy[name] = mine
			l.mu.Unlock()
			return func() {
				l.mu.Lock()
				delete(l.busy, name)
				l.mu.Unlock()
				close(mine)
			}
		}
		l.mu.Unlock()
		select {
		case <-other:
		case <-ctx.Done():
			return nil
		case <-timer.C:
			return nil
		}
	}
}

// Refresh lets a lock live on.
func (l *locks) Refresh(now time.Time, token string, duration time.Duration) (webdav.LockDetails, error) {
	token = l.inside(token)
	details, err := l.inner.Refresh(now, token, duration)
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.ends[token] = lease{now.Add(duration), l.ends[token].who, l.ends[token].root}
	}
	return details, err
}

// room reports whether a client may have one more lock: he may have as many as are still free, so
// that others always get some.
func (l *locks) room(now time.Time, who string, details webdav.LockDetails) error {
	if len(details.OwnerXML) > maxOwner {
		return &Failure{http.StatusRequestEntityTooLarge, fmt.Errorf("a lock's owner may have %d bytes", maxOwner)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	count := func() (own, all int) {
		for _, one := range l.ends {
			if all += one.cost(); one.who == who {
				own += one.cost()
			}
		}
		return own, all
	}
	if own, all := count(); own >= maxLocks-all {
		maps.DeleteFunc(l.ends, func(_ string, one lease) bool { return one.end.Before(now) })
	}
	if own, all := count(); own >= maxLocks-all {
		return &Failure{http.StatusServiceUnavailable, fmt.Errorf("this client has %d locks already, and all have %d", own, all)}
	}
	return nil
}

// client is who a request comes from: a user, or an address.
func client(r *http.Request) string {
	if name, _, ok := r.BasicAuth(); ok {
		return "user " + accounts.NameKey(name)
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return "address " + host
}

// held are the locks as one request sees them.
type held struct {
	*locks
	t    *tree
	done map[string]func() // by token: how the locks that last as long as the request end
}

// Create locks a name: for a client, or, without an end, for the time of the request.
func (h held) Create(now time.Time, details webdav.LockDetails) (string, error) {
	done := h.take(h.t.r.Context(), served.Local(details.Root))
	if done == nil {
		return "", webdav.ErrLocked
	}
	forClient := details.Duration >= 0
	var token string
	var err error
	if forClient {
		err = h.room(now, client(h.t.r), details)
	}
	if err == nil {
		token, err = h.inner.Create(now, details)
	}
	if err != nil {
		done()
		return "", err
	}
	if forClient {
		done()
		h.mu.Lock()
		defer h.mu.Unlock()
		h.ends[token] = lease{now.Add(details.Duration), client(h.t.r), served.Local(details.Root)}
	} else {
		h.done[h.outside(token)] = done
	}
	return h.outside(token), nil
}

// Unlock ends a lock.
func (h held) Unlock(now time.Time, token string) error {
	if done := h.done[token]; done != nil {
		delete(h.done, token)
		defer done()
	}
	err := h.inner.Unlock(now, h.inside(token))
	if err == nil {
		h.mu.Lock()
		delete(h.ends, h.inside(token))
		h.mu.Unlock()
	}
	return err
}

// Confirm judges one list of an If header (RFC 4918, 10.4), all of whose conditions must be met,
// and holds the names for the request.
func (h held) Confirm(now time.Time, name0, name1 string, conditions ...webdav.Condition) (release func(), err error) {
	var mine []webdav.Condition
	for _, c := range conditions {
		switch {
		case c.ETag != "":
			i, err := h.t.stat(served.Local(cmp.Or(name0, name1)))
			if (err == nil && i.etag() == c.ETag) == c.Not {
				return nil, webdav.ErrConfirmationFailed
			}
		case !c.Not:
			mine = append(mine, webdav.Condition{Token: h.inside(c.Token)})
		case h.inside(c.Token) != "":
			return nil, webdav.ErrConfirmationFailed // nobody says that he has no lock unless he means a foreign one
		}
	}
	names := slices.DeleteFunc([]string{name0, name1}, func(name string) bool { return name == "" })
	if len(mine) > 0 {
		if release, err = h.inner.Confirm(now, name0, name1, mine...); err != webdav.ErrConfirmationFailed {
			return release, err
		}
		if len(names) < 2 {
			return nil, err
		}
	}
	// A client that moves a file that it has locked need not have locked the place where it goes,
	// nor the other way round: that must only not be another's.
	var parts []func()
	release = func() {
		for _, part := range slices.Backward(parts) {
			part()
		}
	}
	confirmed := h.below(now, name0, mine)
	for _, name := range names {
		if part, err := h.inner.Confirm(now, name, "", mine...); err == nil {
			parts, confirmed = append(parts, part), true
			continue
		}
		token, err := h.Create(now, webdav.LockDetails{Root: name, Duration: -1, ZeroDepth: true})
		if err != nil {
			release()
			return nil, webdav.ErrConfirmationFailed
		}
		parts = append(parts, func() { h.Unlock(now, token) })
	}
	if len(mine) > 0 && !confirmed {
		release()
		return nil, webdav.ErrConfirmationFailed
	}
	return release, nil
}

// below reports whether one of the tokens locks a file inside dir. macOS sends these when it
// renames a folder with open files.
func (l *locks) below(now time.Time, dir string, tokens []webdav.Condition) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(tokens, func(c webdav.Condition) bool {
		one := l.ends[c.Token]
		return one.end.After(now) && strings.HasPrefix(one.root, served.Local(dir)+"/")
	})
}

// limitLock lets no lock live longer than longestLock without its client.
func limitLock(r *http.Request) {
	if r.Method != "LOCK" {
		return
	}
	for wish := range strings.SplitSeq(r.Header.Get("Timeout"), ",") {
		if n, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimSpace(wish), "Second-"), 10, 32); err == nil {
			r.Header.Set("Timeout", fmt.Sprintf("Second-%d", min(n, uint64(longestLock/time.Second))))
			return
		}
	}
	r.Header.Set("Timeout", fmt.Sprintf("Second-%d", longestLock/time.Second))
}

var _ webdav.LockSystem = held{}

// Hold locks a name and all below it for a change that is not made by WebDAV. It fails if a client
// has a lock there.
func (d *Dir) Hold(ctx context.Context, name string) (release func(), err error) {
	done := d.locks.take(ctx, name)
	if done == nil {
		return nil, &Failure{http.StatusLocked, webdav.ErrLocked}
	}
	token, err := d.locks.inner.Create(time.Now(), webdav.LockDetails{Root: name, Duration: -1})
	if err != nil {
		done()
		return nil, &Failure{http.StatusLocked, err}
	}
	return func() {
		d.locks.inner.Unlock(time.Now(), token)
		done()
	}, nil
}
