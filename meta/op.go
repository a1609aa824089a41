package meta

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Op is a metadata operation with its arguments. The implementations are pointers to the exported
// structs of this package that have a Code method.
type Op interface {
	// Code is the operation's number on the wire.
	Code() Code
	// Fields encodes or decodes the arguments.
	Fields(c *wire.Codec)
	// eval returns the reply and records the changes in tx. If it fails, the changes are discarded.
	// A read-only operation must not change anything.
	eval(tx *Tx) (Reply, error)
}

// Reply is the result of an operation.
type Reply interface {
	Fields(c *wire.Codec)
}

// Request is an Op whose reply has type R.
type Request[R Reply] interface {
	Op
	newReply() R
}

// Doer runs operations. The Leader provides one, and so does a remote session.
type Doer interface {
	// Do runs op and returns a reply of the type that op's newReply creates. If Do succeeds, the
	// change is on stable storage on a quorum. After an error of kind Unavailable, it is unknown
	// whether the change was made.
	Do(ctx context.Context, op Op) (Reply, error)
}

// Do runs op and returns the reply with its concrete type.
func Do[R Reply](ctx context.Context, d Doer, op Request[R]) (R, error) {
	var none R
	reply, err := d.Do(ctx, op)
	if err != nil {
		return none, err
	}
	r, ok := reply.(R)
	if !ok {
		return none, honeyant.E("meta.Do", honeyant.Internal, op.Code().String(), fmt.Errorf("reply has type %T", reply))
	}
	return r, nil
}

// EncodeOp encodes op's code and fields in the first format level, which every release reads.
func EncodeOp(op Op) []byte { return EncodeOpAt(wire.First, op) }

// EncodeOpAt encodes op's code and fields in the given format level.
func EncodeOpAt(l wire.Level, op Op) []byte { return l.Marshal(opFields(op)) }

// EncodeCheckedOp is EncodeOpAt, but refuses what DecodeOp would.
func EncodeCheckedOp(l wire.Level, op Op) ([]byte, error) { return l.Encode(opFields(op)) }

func opFields(op Op) func(*wire.Codec) {
	return func(c *wire.Codec) {
		code := op.Code()
		wire.Uint(c, &code)
		op.Fields(c)
	}
}

// DecodeOp decodes the output of EncodeOpAt. It skips unknown fields, and returns Unsupported for
// an unknown code.
func DecodeOp(raw []byte) (Op, error) {
	c := wire.NewDecoder(raw)
	var code Code
	wire.Uint(c, &code)
	if err := c.Err(); err != nil {
		return nil, err
	}
	mk, ok := ops[code]
	if !ok {
		return nil, honeyant.E("meta.DecodeOp", honeyant.Unsupported, code.String(), fmt.Errorf("unknown operation; is this node older than the one that asks?"))
	}
	op := mk()
	op.Fields(c)
	return op, c.Err()
}

// NewReply returns an empty reply for op, to decode into.
func NewReply(op Op) Reply { return replies[op.Code()]() }

// ReadOnly reports whether op never changes the replicated state. Such an op needs neither a slot
// nor a batch.
func ReadOnly(op Op) bool { return op.Code() >= firstRead }

// Done is the reply of operations that only succeed or fail.
type Done struct{}

// Fields implements Reply.
func (*Done) Fields(*wire.Codec) {}

// MoreReply is the reply of operations that do one step of a longer job.
type MoreReply struct {
	More bool // there may be more to do
}

// Fields implements Reply.
func (r *MoreReply) Fields(c *wire.Codec) { c.Bool(&r.More) }
