package daemon

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/human"
	longjob "github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// methodVerify asks a node to verify its metadata now. The reply says what is wrong, if anything.
//
// A request that is not empty names a pass, which goes on between calls. While it runs, the reply
// is a zero byte and the bytes read so far, as a varint.
const methodVerify = cluster.MethodFree + 9

const (
	verifyReport = time.Second     // until a node tells its progress
	verifyWait   = 5 * time.Minute // for a node that makes none
	verifyAway   = time.Minute     // a pass outlasts this much silence of either side

	// redialAfter outlasts the time for which calls to a node that has just restarted repeat the
	// last connection's error.
	redialAfter = time.Second
)

// askedPasses are the passes that fsck has asked this node for. The zero value is ready.
type askedPasses struct {
	running sync.WaitGroup

	mu     sync.Mutex // guards the rest, and askedPass.asked
	all    map[string]*askedPass
	closed bool
}

type askedPass struct {
	asked time.Time // last
	read  atomic.Int64
	done  chan struct{}
	err   error // set before done is closed
}

var errUnasked = honeyant.E("node.verify", honeyant.Unavailable, "", errors.New("the verification was given up"))

// join returns the pass of that name, and starts it if need be.
func (a *askedPasses) join(name string, verify func(pebblekv.Pace) error) (*askedPass, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return nil, errUnasked
	}
	maps.DeleteFunc(a.all, func(_ string, p *askedPass) bool { return time.Since(p.asked) > verifyAway })
	if p := a.all[name]; p != nil {
		p.asked = time.Now()
		return p, nil
	}
	if a.all == nil {
		a.all = map[string]*askedPass{}
	}
	p := &askedPass{asked: time.Now(), done: make(chan struct{})}
	a.all[name] = p
	a.running.Go(func() {
		defer close(p.done)
		p.err = verify(func(bytes int64) error {
			p.read.Add(bytes)
			a.mu.Lock()
			defer a.mu.Unlock()
			if a.closed || time.Since(p.asked) > verifyAway {
				return errUnasked
			}
			return nil
		})
	})
	return p, nil
}

// close ends the passes and waits for them.
func (a *askedPasses) close() {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.running.Wait()
}

// serve answers methodVerify.
func (v *verifier) serve(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	if len(req) == 0 {
		return v.verdict(v.verify(func(int64) error { return ctx.Err() }))
	}
	p, err := v.asked.join(string(req), v.verify)
	if err != nil {
		return nil, err
	}
	select {
	case <-p.done:
		return v.verdict(p.err)
	case <-ctx.Done():
	case <-time.After(verifyReport):
	}
	return binary.AppendVarint([]byte{0}, p.read.Load()), nil
}

func (v *verifier) verdict(err error) ([]byte, error) {
	if trouble := v.trust.troubleText(); trouble != "" || err == nil {
		return []byte(trouble), nil
	}
	if errors.Is(err, honeyant.Corrupt) {
		return []byte("Its metadata is damaged. Its daemon restarts and repairs it. Then run fsck again."), nil
	}
	return nil, err
}

// verifyCopies is handlers.Node.Verify: it lists what is wrong with the copies of the metadata.
// Status reports the nodes that are down.
func (v *verifier) verifyCopies(ctx context.Context) []string {
	m := v.known()
	if m == nil {
		return nil
	}
	const stage = "verifying each copy of the metadata"
	longjob.Tell(ctx, stage, 0, 0)
	var read atomic.Int64
	tell := func(more int64) { longjob.Tell(ctx, stage+": "+human.Size(read.Add(more)), 0, 0) }
	faults := make([]string, len(m.Nodes))
	var asking sync.WaitGroup
	for i, one := range m.Nodes {
		if one.Role == honeyant.RoleNone || one.State != honeyant.NodeUp {
			continue
		}
		asking.Go(func() {
			if text, err := v.verifyOn(ctx, one.ID, tell); len(text) > 0 {
				faults[i] = fmt.Sprintf("%s: %s", nameOf(m, one.ID), text)
			} else if err != nil {
				faults[i] = fmt.Sprintf("%s: its metadata was not verified: %s", nameOf(m, one.ID), honeyant.Plain(err))
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(faults, func(s string) bool { return s == "" })
}

// verifyOn has one node verify its metadata, and waits for as long as it makes progress.
func (v *verifier) verifyOn(ctx context.Context, id honeyant.NodeID, tell func(bytes int64)) ([]byte, error) {
	pass, read, moved := []byte(rand.Text()), int64(0), time.Now()
	giveUp := moved.Add(redialAfter) // a node that is not there fails soon
	for time.Since(moved) < verifyWait {
		call, cancel := context.WithTimeout(ctx, verifyWait)
		began := time.Now()
		text, err := v.control.Call(call, id, methodVerify, pass)
		cancel()
		switch {
		case errors.Is(err, honeyant.Unavailable) && began.Before(giveUp) && wait.For(ctx, redialAfter) == nil:
		case err != nil || len(text) == 0 || text[0] != 0:
			return text, err
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		default:
			if now, _ := binary.Varint(text[1:]); now != read {
				tell(now - read)
				read, moved = now, time.Now()
			}
			giveUp = time.Now().Add(verifyAway)
		}
	}
	return nil, fmt.Errorf("it has read nothing for %s", human.About(verifyWait))
}
