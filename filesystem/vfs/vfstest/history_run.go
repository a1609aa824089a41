// This file lets clients on several nodes change and read one directory at random,
// through any kind of front end. It then checks that the history is linearizable.

package vfstest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// HistoryOptions say how clients of several nodes work in one directory.
type HistoryOptions struct {
	Seed    uint64
	Nodes   int
	Clients int // of each node
	// Use calls do to run one operation on a node. It returns false if the node has died, so that
	// both the operation's effect and its result are in doubt.
	Use func(node int, do func(FS)) (alive bool)
	// Phases is the number of phases. In the first of every three all nodes work, and in the other
	// two only one does. Next, if set, is called after each phase.
	Phases int
	Phase  time.Duration // maximum length of a phase
	Next   func(phase int)
	Pause  time.Duration // between operations of a client, on average
}

// History is the clients' requests and their results.
type History struct {
	o    HistoryOptions
	t    testing.TB
	mu   sync.Mutex // guards what follows
	ops  []porcupine.Operation
	last int // the last value used
	busy int // the only working node; o.Nodes if all work
	over bool
}

// RunHistory lets clients work at random until all phases are over. Check the result outside any
// synctest bubble.
func RunHistory(t testing.TB, o HistoryOptions) *History {
	h := &History{o: o, t: t, last: 100, busy: o.Nodes}
	o.Use(0, func(fs FS) {
		err := fs.Mkdir("h")
		for part := partFiles; part < partFiles+len(inPlace) && err == nil; part++ {
			err = historyPut(fs, pathOf(part), os.O_CREATE, filled(0, inPlace[part-partFiles]))
		}
		if err == nil {
			err = historyPut(fs, pathOf(partLog), os.O_CREATE, nil)
		}
		if err == nil {
			err = fs.Chmod(pathOf(partLog), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	var clients sync.WaitGroup
	for id := range o.Nodes * o.Clients {
		clients.Go(func() { h.client(id, rand.New(rand.NewPCG(o.Seed, uint64(id)))) })
	}
	rng := rand.New(rand.NewPCG(o.Seed, 1000))
	for phase := range o.Phases {
		h.mu.Lock()
		switch phase % 3 {
		case 0:
			h.busy = o.Nodes
		case 1:
			h.busy = rng.IntN(o.Nodes)
		}
		h.mu.Unlock()
		<-time.After(o.Phase/4 + time.Duration(rng.Int64N(int64(o.Phase*3/4))))
		if o.Next != nil {
			o.Next(phase)
		}
	}
	h.mu.Lock()
	h.over = true
	h.mu.Unlock()
	clients.Wait()
	return h
}

// client runs one operation after another. Only one client per node writes in place, because the
// node's other clients would see such writes before the close.
func (h *History) client(id int, rng *rand.Rand) {
	node := id % h.o.Nodes
	for {
		h.mu.Lock()
		idle, over := h.busy != node && h.busy != h.o.Nodes, h.over
		h.last++
		value := h.last
		h.mu.Unlock()
		if over {
			return
		}
		if !idle || rng.IntN(1000) == 0 {
			h.do(id, node, choose(rng, id < h.o.Nodes, value))
		}
		<-time.After(time.Duration(rng.ExpFloat64() * float64(h.o.Pause)))
	}
}

func choose(rng *rand.Rand, writer bool, value int) request {
	pick := func(part int, what ...string) request {
		return request{part: part, what: what[rng.IntN(len(what))], value: value}
	}
	switch n := rng.IntN(10); {
	case n == 0:
		return pick(partLog, "append", "log")
	case n == 1:
		op := pick(partMode, "chmod", "mode", "mode")
		op.value &= 0o777
		return op
	case n < 4 && writer:
		return pick(partFiles+rng.IntN(len(inPlace)), "write", "read")
	}
	op := pick(partNames, "make", "create", "replace", "unlink", "rename", "get", "get", "stat", "stat", "list")
	op.name = rng.IntN(names)
	op.to = (op.name + 1 + rng.IntN(names-1)) % names
	if op.what == "create" {
		op.value = emptyFile
	}
	return op
}

// do runs an operation and records its result.
func (h *History) do(id, node int, in request) {
	var all []porcupine.Operation
	var err error
	call := time.Now().UnixNano()
	alive := h.o.Use(node, func(fs FS) {
		if in.what != "list" {
			var out answer
			out, err = in.do(fs)
			all = []porcupine.Operation{{ClientId: id, Input: in, Output: out}}
			return
		}
		var list []string
		// Check each name separately: POSIX does not make a listing atomic.
		list, err = fs.ReadDir("h")
		for name := range names {
			out := answer{}
			if slices.Contains(list, fmt.Sprint("n", name)) {
				out.value = 1
			}
			all = append(all, porcupine.Operation{ClientId: id + 100*(name+1), Input: request{what: "list", name: name}, Output: out})
		}
	})
	back := time.Now().UnixNano()
	if alive && err != nil {
		h.t.Errorf("%+v on node %d: %v", in, node, err)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, op := range all {
		op.Call, op.Return = call, back
		if !alive {
			if slices.Contains([]string{"get", "stat", "list", "read", "mode", "log"}, in.what) {
				continue
			}
			op.Output, op.Return = answer{lost: true}, math.MaxInt64
		}
		h.ops = append(h.ops, op)
	}
}

// Check fails the test if the history is not linearizable. It returns the number of operations.
func (h *History) Check(t testing.TB) int {
	t.Helper()
	CheckHistory(t, model, h.ops)
	return len(h.ops)
}
