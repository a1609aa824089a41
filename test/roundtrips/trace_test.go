package roundtrips

import (
	"encoding/binary"
	"flag"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/rpc"
	"github.com/honeyant/honeyant/rpc/wire"
)

var (
	traced    = flag.String("trace", "", "print the messages of the rows whose names contain this `text`")
	traceRaft = flag.Bool("raft", false, "with -trace: print the messages between the voters too")
)

// tracer prints messages as they are sent. It reads the frames of doc/format/wire.md.
type tracer struct {
	mu    sync.Mutex
	began time.Time       // zero while no row is traced
	calls map[call]string // those that have no answer yet
}

type call struct {
	client, server honeyant.NodeID
	number         uint32
}

// follow traces a row, if it is wanted, until stop is called.
func (t *tracer) follow(c *clustertest.Cluster, row string) (stop func()) {
	if *traced == "" || !strings.Contains(row, *traced) {
		return func() {}
	}
	fmt.Printf("%s: times in ms; %v leads\n", row, c.Leader().ID)
	t.mu.Lock()
	t.began, t.calls = time.Now(), map[call]string{}
	t.mu.Unlock()
	for _, from := range c.Hosts() {
		for _, to := range c.Hosts() {
			c.World.Tap(from.ID, to.ID, func(p rpc.Proto, b []byte) []byte {
				for _, text := range t.describe(from.ID, to.ID, p, b) {
					t.note("%2s > %-2s %s", nameOf(from.ID), nameOf(to.ID), text)
				}
				return b
			})
		}
	}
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
	if id > 3 {
		return string(rune('A' + id - 4))
	}
	return id.String()
}

// describe names the frames of one write. World's lock serializes its calls.
func (t *tracer) describe(from, to honeyant.NodeID, p rpc.Proto, b []byte) (texts []string) {
	const header, request, answer, done = 16, 1, 2, 5
	if p == rpc.ProtoRaft && *traceRaft {
		return []string{fmt.Sprintf("raft, %d bytes", len(b))}
	}
	for len(b) >= header && b[5] == 0 {
		size, kind, number := int(binary.BigEndian.Uint32(b)), b[4], binary.BigEndian.Uint32(b[8:])
		body := b[header:min(header+size, len(b))]
		switch {
		case p == rpc.ProtoMeta && kind == request:
			text := describeCall(binary.BigEndian.Uint16(b[6:]), body)
			t.calls[call{from, to, number}] = strings.Fields(text)[0]
			texts = append(texts, text)
		case p == rpc.ProtoMeta && kind == answer:
			texts = append(texts, fmt.Sprintf("    answers %s, %d bytes", t.calls[call{to, from, number}], size))
		case p == rpc.ProtoChunk && kind == request && len(body) > 0:
			texts = append(texts, "chunk "+nth(int(body[0]), "put", "read"))
		case p == rpc.ProtoChunk && kind == done:
			texts = append(texts, "    chunk done")
		}
		b = b[header+len(body):]
	}
	return texts
}

func nth(n int, names ...string) string {
	if n < 1 || n > len(names) {
		return fmt.Sprint("#", n)
	}
	return names[n-1]
}

func describeCall(method uint16, body []byte) string {
	if method != 1 {
		return nth(int(method), "", "renew", "reassert", "release", "recalls (acknowledges, and polls)", "return", "reclaim")
	}
	var encoded []byte
	_ = wire.Receive(body, func(c *wire.Codec) { // DecodeOp reports a failure
		var skipped uint64
		for range 6 { // session, slot, sequence, retry, stamp, lease
			wire.Uint(c, &skipped)
		}
		wire.Slice(c, new([]meta.OpenFile), len(body), func(c *wire.Codec, _ *meta.OpenFile) {
			wire.Uint(c, &skipped)
			wire.Uint(c, &skipped)
		})
		c.View(&encoded, len(body))
	})
	op, err := meta.DecodeOp(encoded)
	if err != nil {
		return "call of unknown kind"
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
