package roundtrips

import (
	"encoding/binary"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/test/sim"
)

var (
	traced    = flag.String("trace", "", "print the messages of the rows whose names contain this `text`")
	traceRaft = flag.Bool("raft", false, "with -trace: print the messages between the voters too")
)

// tracer counts and prints messages as they are sent. It reads the frames of doc/format/wire.md.
type tracer struct {
	commits, bytes atomic.Int64

	mu    sync.Mutex
	began time.Time       // zero while no row is traced
	calls map[call]string // those that have no answer yet
}

type call struct {
	client, server honeyant.NodeID
	number         uint32
}

// tap begins to watch the links. Without -trace, those of A and B are enough.
func (t *tracer) tap(c *sim.Cluster) {
	t.calls = map[call]string{}
	for _, from := range c.Hosts() {
		for _, to := range c.Hosts() {
			if *traced == "" && max(from.ID, to.ID) < machineA {
				continue
			}
			c.World.Tap(from.ID, to.ID, func(p rpc.Proto, b []byte) []byte {
				t.count(from.ID, to.ID, p, b)
				if *traced != "" {
					for _, text := range t.describe(from.ID, to.ID, p, b) {
						t.note("%2s > %-2s %s", nameOf(from.ID), nameOf(to.ID), text)
					}
				}
				return b
			})
		}
	}
}

// count adds the bytes that A exchanges with the leader and the stores, and the changes that any
// machine sends to the leader.
func (t *tracer) count(from, to honeyant.NodeID, p rpc.Proto, b []byte) {
	if (from == machineA || to == machineA) && (p == rpc.ProtoMeta || p == rpc.ProtoChunk) {
		t.bytes.Add(int64(len(b)))
	}
	if p != rpc.ProtoMeta {
		return
	}
	for _, f := range framesOf(b) {
		if op := f.op(); op != nil && !meta.ReadOnly(op) {
			t.commits.Add(1)
		}
	}
}

// follow traces a row, if it is wanted, until stop is called.
func (t *tracer) follow(c *sim.Cluster, row string) (stop func()) {
	if *traced == "" || !strings.Contains(row, *traced) {
		return func() {}
	}
	fmt.Printf("%s: times in ms; %v leads\n", row, c.Leader().ID)
	t.mu.Lock()
	t.began = time.Now()
	t.mu.Unlock()
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.began = time.Time{}
	}
}

func (t *tracer) note(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.began.IsZero() {
		fmt.Printf("%8.1f %s\n", time.Since(t.began).Seconds()*1000, fmt.Sprintf(format, args...))
	}
}

func nameOf(id honeyant.NodeID) string {
	if id >= machineA {
		return string(rune('A' + id - machineA))
	}
	return id.String()
}

// The kinds of frames.
const (
	request = 1
	answer  = 2
	done    = 5
)

type frame struct {
	kind   byte
	method uint16
	number uint32
	size   int
	body   []byte // as far as this write has it
}

// framesOf returns the frames that begin in one write.
func framesOf(b []byte) (frames []frame) {
	const header = 16
	for len(b) >= header && b[5] == 0 {
		size := int(binary.BigEndian.Uint32(b))
		body := b[header:min(header+size, len(b))]
		frames = append(frames, frame{b[4], binary.BigEndian.Uint16(b[6:]), binary.BigEndian.Uint32(b[8:]), size, body})
		b = b[header+len(body):]
	}
	return frames
}

// describe names the frames of one write. World's lock serializes its calls.
func (t *tracer) describe(from, to honeyant.NodeID, p rpc.Proto, b []byte) (texts []string) {
	if p == rpc.ProtoRaft && *traceRaft {
		return []string{fmt.Sprintf("raft, %d bytes", len(b))}
	}
	for _, f := range framesOf(b) {
		switch {
		case p == rpc.ProtoMeta && f.kind == request:
			text := describeCall(f)
			t.calls[call{from, to, f.number}] = strings.Fields(text)[0]
			texts = append(texts, text)
		case p == rpc.ProtoMeta && f.kind == answer:
			texts = append(texts, fmt.Sprintf("    answers %s, %d bytes", t.calls[call{to, from, f.number}], f.size))
		case p == rpc.ProtoChunk && f.kind == request && len(f.body) > 0:
			texts = append(texts, "chunk "+nth(int(f.body[0]), "put", "read"))
		case p == rpc.ProtoChunk && f.kind == done:
			texts = append(texts, "    chunk done")
		}
	}
	return texts
}

func nth(n int, names ...string) string {
	if n < 1 || n > len(names) {
		return fmt.Sprint("#", n)
	}
	return names[n-1]
}

// op returns the operation of a request to the leader, or nil if it has none.
func (f frame) op() meta.Op {
	if f.kind != request || f.method != 1 {
		return nil
	}
	body := f.body
	var encoded []byte
	_ = wire.Receive(body, func(c *wire.Codec) { // DecodeOp reports a failure
		var skipped uint64
		for range 6 { // session, slot, sequence, retry, stamp, lease
			wire.Uint(c, &skipped)
		}
		wire.Slice(c, new([]lease.OpenFile), len(body), func(c *wire.Codec, _ *lease.OpenFile) {
			wire.Uint(c, &skipped)
			wire.Uint(c, &skipped)
		})
		c.View(&encoded, len(body))
	})
	op, err := meta.DecodeOp(encoded)
	if err != nil {
		return nil
	}
	return op
}

func describeCall(f frame) string {
	op := f.op()
	if op == nil {
		return nth(int(f.method), "call of unknown kind", "renew", "reassert", "release", "recalls (acknowledges, and polls)", "return", "reclaim")
	}
	flush, ok := op.(*meta.Flush)
	if !ok {
		return fmt.Sprintf("%v %.130s", op.Code(), strings.ToValidUTF8(fmt.Sprintf("%+v", op)[1:], "?"))
	}
	var codes []meta.Code
	for _, r := range flush.Records {
		codes = append(codes, r.Op.Code())
	}
	return fmt.Sprintf("Flush of %d: %v", len(codes), codes[:min(len(codes), 12)])
}
