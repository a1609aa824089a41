// This file checks a caller on its own machine, which alone can tell who it is. Unknown callers are
// refused, and no byte of a refused one leaves the machine.

package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// endpointsFresh is how long the engine's list of containers is used again.
	endpointsFresh = 500 * time.Millisecond
	// listedDeadline is how long a container that has just started may take to appear in that list.
	listedDeadline = 5 * time.Second
	// namesFresh is how long the leader's names of own users are used again.
	namesFresh = 10 * time.Second
	// explainDeadline bounds the exchange with a refused caller.
	explainDeadline = time.Second
	// mostExplained bounds those exchanges. Further callers only get a reset.
	mostExplained = 16
)

var requestLine = lazyregexp.New(`^[A-Z]{3,10} /`)

// Listing is a route with its callers. Those are nil if everybody may connect.
type Listing struct {
	Route
	Callers  *spec.Callers `json:"callers,omitempty"`
	InCopies bool          `json:"in_copies,omitempty"`
}

// endpoints spares the engine a question for each connection. Safe for concurrent use.
type endpoints struct {
	mu    sync.Mutex
	asked time.Time
	all   []compose.Endpoint
	err   error
}

func (e *endpoints) get(ctx context.Context, ask func(context.Context) ([]compose.Endpoint, error)) ([]compose.Endpoint, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.asked) >= endpointsFresh {
		e.all, e.err = ask(ctx)
		e.asked = time.Now()
	}
	return e.all, e.err
}

// userNames spares the leader a question for each refusal. Safe for concurrent use.
type userNames struct {
	mu    sync.Mutex
	asked time.Time
	all   map[uint32]string
}

func (n *userNames) of(ctx context.Context, id uint32, ask func(context.Context) (map[uint32]string, error)) string {
	if !spec.IsOwnUser(id) {
		return ""
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.asked) >= namesFresh {
		ctx, cancel := context.WithTimeout(ctx, explainDeadline)
		defer cancel()
		n.all, _ = ask(ctx) // then the refusal has the ID
		n.asked = time.Now()
	}
	return n.all[id]
}

// check returns why a connection is refused, or nil.
func (l *listener) check(conn Conn) error {
	allowed := l.callers.Load()
	if allowed == nil {
		return nil
	}
	who, err := conn.Caller()
	switch {
	case err != nil:
		return fmt.Errorf("a program: %w", err)
	case who.Container.IsValid():
		return l.checkContainer(who.Container, allowed)
	case who.User == 0 || int(who.User) == os.Geteuid() || slices.Contains(allowed.Users, who.User):
		return nil // only the first two can use the daemon's socket, as a gateway must
	}
	all, _ := l.f.endpoints.get(l.f.ctx, l.f.o.Endpoints) // then it is no container's
	isCaller := func(e compose.Endpoint) bool { return l.admits(e, allowed) && slices.Contains(e.Users(), who.User) }
	if !spec.IsOwnUser(who.User) && slices.ContainsFunc(all, isCaller) {
		return nil
	}
	if name := l.f.names.of(l.ctx, who.User, l.f.o.Names); name != "" {
		return errors.New(name)
	}
	return fmt.Errorf("the user %d", who.User)
}

func (l *listener) checkContainer(address netip.Addr, allowed *spec.Callers) error {
	for began := time.Now(); ; {
		all, err := l.f.endpoints.get(l.f.ctx, l.f.o.Endpoints)
		at := slices.IndexFunc(all, func(e compose.Endpoint) bool { return slices.Contains(e.Addresses, address) })
		switch {
		case at >= 0 && l.admits(all[at], allowed):
			return nil
		case at >= 0:
			return fmt.Errorf("the container %s", all[at].Name)
		case time.Since(began) >= listedDeadline || wait.For(l.ctx, endpointsFresh) != nil:
			return errors.Join(fmt.Errorf("an unknown container at %s", address), err)
		}
	}
}

// admits goes by the project's directory, which Compose sets on each container that it creates.
func (l *listener) admits(e compose.Endpoint, allowed *spec.Callers) bool {
	dir, err := l.f.o.Locate(e.Dir)
	return err == nil && spec.KeyWithin(filepath.Clean("/"+dir), allowed.Dirs...)
}

// refuse tells the reason to a caller that speaks HTTP, and logs it once a minute.
func (l *listener) refuse(conn Conn, who error) {
	text := fmt.Sprintf("Honeyant has refused %v, since the service in %s does not admit that caller. "+
		"To admit an application, deploy or add the service again with --allow-from APP", who, l.Path)
	l.mu.Lock()
	due := time.Since(l.refused) >= time.Minute
	if due {
		l.refused = time.Now()
	}
	l.mu.Unlock()
	if due {
		l.f.o.Log.Warn(text)
	}
	if !l.f.explaining.take() {
		conn.Abort()
		return
	}
	defer l.f.explaining.give()
	defer time.AfterFunc(explainDeadline, conn.Abort).Stop()
	var head [16]byte
	n, _ := conn.Read(head[:]) // then it is no request
	if !requestLine.Match(head[:n]) {
		conn.Abort()
		return
	}
	fmt.Fprintf(conn, "HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s\n", len(text)+1, text)
	_ = conn.CloseWrite()            // the caller may be gone
	_, _ = io.Copy(io.Discard, conn) // unread bytes would turn the close into a reset
	conn.Close()
}
