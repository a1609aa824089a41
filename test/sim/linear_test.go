package sim_test

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/test/sim"
)

// history records what concurrent clients asked and were told, for porcupine.
type history struct {
	clients atomic.Int64

	mu  sync.Mutex // guards ops
	ops []porcupine.Operation
}

// recorder is one client of a history. A client whose operation had no answer is a new one
// afterwards: the old operation may take effect at any later time.
type recorder struct {
	h  *history
	id int
}

func (h *history) recorder() *recorder { return &recorder{h, int(h.clients.Add(1))} }

// unknown reports whether an error leaves open what was done.
func unknown(err error) bool {
	return errors.Is(err, honeyant.Unavailable) || errors.Is(err, honeyant.Interrupted) || errors.Is(err, honeyant.Fenced)
}

// op runs one operation; a read without an answer is left out.
func (r *recorder) op(input any, read bool, do func() (output any, known bool)) {
	call := time.Now().UnixNano()
	output, known := do()
	back := time.Now().UnixNano()
	if !known {
		if read {
			return
		}
		output, back = nil, math.MaxInt64
	}
	r.h.mu.Lock()
	r.h.ops = append(r.h.ops, porcupine.Operation{ClientId: r.id, Input: input, Call: call, Output: output, Return: back})
	r.h.mu.Unlock()
	if !known {
		r.id = int(r.h.clients.Add(1))
	}
}

// check fails the test if there is no order of the operations that explains all answers.
func (h *history) check(t testing.TB, model porcupine.Model) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	vfstest.CheckHistory(t, model, h.ops)
}

// trouble kills leaders and cuts links at random for a while, then lets all be well.
func trouble(c *sim.Cluster, rounds int) {
	c.TB.Helper()
	for range rounds {
		sim.Sleep(time.Duration(500+c.Rand.IntN(3000)) * time.Millisecond)
		a := honeyant.NodeID(1 + c.Rand.IntN(3))
		b := a%3 + 1
		hold := time.Duration(200+c.Rand.IntN(12_000)) * time.Millisecond
		switch kind := c.Rand.IntN(6); kind {
		case 0:
			a = c.Leader().ID
			c.Kill(a)
			sim.Sleep(hold)
			c.Start(a)
		case 1:
			c.PowerOff(a)
			sim.Sleep(hold)
			c.Start(a)
		case 2:
			c.World.Isolate(c.Leader().ID)
		case 3:
			c.World.Isolate(a)
		case 4:
			c.World.CutOneWay(a, b)
		case 5:
			for _, h := range c.Hosts() {
				if h.ID != a {
					c.World.Delay(a, h.ID, 200*time.Millisecond)
				}
			}
		}
		sim.Sleep(hold)
		c.Heal()
	}
	c.Settle()
}

// clients run do on each node, n on each, until disturb returns.
func clients(c *sim.Cluster, n int, do func(h *sim.Host, rng *rand.Rand, number int), disturb func()) {
	var done atomic.Bool
	var wg sync.WaitGroup
	number := 0
	for _, h := range c.Hosts() {
		for range n {
			number++
			number := number
			rng := rand.New(rand.NewPCG(c.Seed, uint64(number)))
			wg.Go(func() {
				for !done.Load() {
					if h.Node() != nil {
						do(h, rng, number)
					}
					sim.Sleep(time.Duration(20+rng.IntN(400)) * time.Millisecond)
				}
			})
		}
	}
	disturb()
	done.Store(true)
	wg.Wait()
}

// patience bounds each operation of these clients. Most outlast the troubles: each operation
// without an answer makes the check of the history longer by a factor.
func patience(rng *rand.Rand) (context.Context, context.CancelFunc) {
	d := 30 * time.Second
	if rng.IntN(8) == 0 {
		d = time.Second
	}
	return context.WithTimeout(context.Background(), d)
}
