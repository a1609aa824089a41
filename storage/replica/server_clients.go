package replica

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
)

// access is what a machine in the role of a client may do with an operation.
type access uint8

const (
	refused    access = iota
	anyFile           // on the data of any file
	ownSession        // on the IDs of its own sessions
)

// clientAccess lists the operations that are not refused.
var clientAccess = map[operation]access{
	opRead:      anyFile,
	opReadParts: anyFile,
	opVerify:    anyFile,
	opPut:       ownSession,
	opLogCreate: ownSession,
	opLogAppend: ownSession,
	opLogRemove: ownSession,
}

// answerClient is answer for a client.
func (s *Server) answerClient(ctx context.Context, st *stream, r *request) error {
	if err := s.checkClient(ctx, st, r); err != nil {
		return s.refuse(st, r, err)
	}
	for i := range r.hops {
		r.hops[i].address = "" // dial only what the map names
	}
	switch {
	case r.op == opVerify:
		return s.recheck(ctx, st, r)
	case r.op == opRead && s.c.isBucket(r.store):
		return s.readObject(ctx, st, r)
	case r.op == opPut && s.c.isBucket(r.store):
		return s.putObject(ctx, st, r)
	}
	return s.answer(ctx, st, r)
}

func (s *Server) checkClient(ctx context.Context, st *stream, r *request) error {
	const op = "replica.Serve"
	if clientAccess[r.op] == refused || r.chunk.IsBackup() {
		return honeyant.ClientRefusal(r.chunk.String())
	}
	if err := s.o.Fresh(); err != nil {
		return err
	}
	// A store would follow a higher incarnation for good, and refuse everybody else.
	if known := s.o.Map().Incarnation; r.incarnation != known {
		return honeyant.E(op, honeyant.Unavailable, "", fmt.Errorf("incarnation %d, the map has %d", r.incarnation, known))
	}
	if clientAccess[r.op] == anyFile {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Patience)
	defer cancel()
	quiet := s.alive(st) // the leader may have to be asked
	node, lowWater, err := s.o.Session(ctx, r.chunk.Session())
	quiet()
	if err != nil {
		return unavailable(op, s.o.Self, err)
	}
	// Below the mark, a chunk may be part of a snapshot. Checksums do not stop a forged copy.
	settled := r.op == opPut && r.chunk.Counter() < lowWater
	if node != st.conn.Peer() || r.chunk.Incarnation() != r.incarnation || settled {
		// Not a refusal for good: a writer whose session has just ended goes on with the next.
		return honeyant.E(op, honeyant.Unavailable, r.chunk.String(), errors.New("a client may write only under a new ID of its own session"))
	}
	return nil
}

// refuse answers with an error, after the data that came without waiting for msgReady.
func (s *Server) refuse(st *stream, r *request, why error) error {
	if r.op == opPut && r.eager {
		if err := s.receive(st, r, nil, &outcome{err: why}, new(forwarding)); err != nil {
			return err
		}
	}
	return s.fault(st, why)
}

// Recheck asks a replica's node to verify it, and to report damage to the leader. A client's own
// word does not count. The node that reads a bucket for a client has done that already.
func (c *Client) Recheck(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error {
	if c.isBucket(r.Store) {
		return nil
	}
	req := &request{op: opVerify, store: r.Store, chunk: id, generation: r.Generation}
	if err := c.stamp(req); err != nil {
		return err
	}
	to, err := c.locate(r.Store)
	if err == nil {
		_, err = c.ask(ctx, to, req, c.o.Patience)
	}
	if errors.Is(err, honeyant.Corrupt) {
		return nil
	}
	return err
}

// recheck serves Recheck.
func (s *Server) recheck(ctx context.Context, st *stream, r *request) error {
	store, err := s.store(r)
	if err != nil {
		return s.fault(st, err)
	}
	quiet := s.alive(st)
	sum, err := s.small(ctx, r, store)
	quiet()
	if errors.Is(err, honeyant.Corrupt) {
		s.o.OnBad(r.chunk, honeyant.Replica{Store: r.store, Generation: r.generation})
	}
	if err != nil {
		return s.fault(st, err)
	}
	return st.send(msgDone, sum, s.o.Silence)
}
