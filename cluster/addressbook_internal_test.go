package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// places is a network in which addresses answer after a while; the others never do.
type places struct {
	answers map[string]time.Duration

	mu      sync.Mutex // guards the rest
	open    int
	dialled []string
}

type placeConn struct {
	rpc.Conn
	p *places
}

func (c *placeConn) Close() error {
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	c.p.open--
	return nil
}

func (p *places) Dial(ctx context.Context, addr string, _ honeyant.NodeID, _ rpc.Proto) (rpc.Conn, error) {
	p.mu.Lock()
	p.dialled = append(p.dialled, addr)
	p.mu.Unlock()
	after, ok := p.answers[addr]
	if !ok {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if after < 0 {
		return nil, errors.New("refused")
	}
	select {
	case <-time.After(after):
	case <-ctx.Done(): // an answer that comes at that moment comes nevertheless
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open++
	return &placeConn{p: p}, nil
}

func TestAddressBookFindsNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "peers")
		b := OpenAddressBook(path, &Identity{})
		p := &places{answers: map[string]time.Duration{"new:1": 10 * time.Millisecond, "slow:1": 400 * time.Millisecond, "shut:1": -1}}
		dial := func(most time.Duration, order ...string) {
			t.Helper()
			p.mu.Lock()
			p.dialled = nil
			p.mu.Unlock()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			began := time.Now()
			conn, err := b.Dial(ctx, p, "map:1", 2, rpc.ProtoMeta)
			if took := time.Since(began); took > most || (err == nil) != (most < 3*time.Second) {
				t.Errorf("after %v: %v", took, err)
			}
			time.Sleep(time.Second)
			if err == nil {
				conn.Close()
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.open != 0 || !slices.Equal(p.dialled, order) {
				t.Errorf("dialled %q, %d connections left open", p.dialled, p.open)
			}
		}
		b.Hear(2, "new:1")
		b.Hear(2, "slow:1")
		b.Hear(2, "shut:1")
		b.Hear(2, "no address")
		dial(3*time.Second, "map:1")
		dial(700*time.Millisecond, "map:1", "shut:1", "slow:1", "new:1") // "shut:1" fails at once, so "slow:1" need not wait; "new:1" overtakes it
		dial(20*time.Millisecond, "new:1")
		for i := range 3 * mostClaims {
			b.Hear(2, fmt.Sprint(i, ":1"))
		}
		if n := len(b.nodes[2].claims); n != mostClaims {
			t.Errorf("%d addresses of one node are remembered", n)
		}

		b.AddDoor("ant.example:7268")
		if err := b.Save(); err != nil {
			t.Fatal(err)
		}
		b = OpenAddressBook(path, &Identity{})
		if got := b.Doors(); !slices.Equal(got, []string{"ant.example:7268"}) {
			t.Errorf("after a restart members are looked for at %q", got)
		}
		dial(20*time.Millisecond, "new:1")
	})
}
