package replica

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/chunk"
)

// messageKind is the type of a message on a chunk stream; see doc/format/wire.md.
type messageKind uint8

const (
	msgRequest messageKind = iota + 1
	msgData                // one frame of a chunk
	msgAlive               // the server is working, or (with wantsData) waiting for data
	msgReady               // the server is ready for the data of a put
	msgDone
	msgFault
	msgPart // some bytes of a frame
	msgEnd
)

// wantsData is the arg of a msgAlive from a server that is waiting for data.
const wantsData = 1

const (
	headSize   = 16
	maxMessage = 4 << 20
	maxHops    = 16
)

// head is the header of each message.
type head struct {
	length uint32 // bytes that follow
	kind   messageKind
	arg    uint32 // of msgData and msgPart: the frame's number
	crc    uint32 // of those two: chunk.FrameCRC; else CRC-32C of the payload
}

func (h *head) put(b []byte) {
	binary.BigEndian.PutUint32(b[0:], h.length)
	b[4], b[5], b[6], b[7] = byte(h.kind), 0, 0, 0
	binary.BigEndian.PutUint32(b[8:], h.arg)
	binary.BigEndian.PutUint32(b[12:], h.crc)
}

func parseHead(b []byte) (head, error) {
	h := head{
		length: binary.BigEndian.Uint32(b[0:]), kind: messageKind(b[4]),
		arg: binary.BigEndian.Uint32(b[8:]), crc: binary.BigEndian.Uint32(b[12:]),
	}
	limit := uint32(maxMessage)
	if h.kind == msgData {
		limit = honeyant.FrameSize
	}
	if h.kind == 0 || h.kind >= msgEnd || b[5]|b[6]|b[7] != 0 || h.length > limit {
		return h, corrupt("message % x", b[:headSize])
	}
	return h, nil
}

func corrupt(format string, args ...any) error {
	return honeyant.E("replica.Decode", honeyant.Corrupt, "", fmt.Errorf(format, args...))
}

func payloadCRC(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// operation is the type of a request.
type operation uint8

const (
	opPut operation = iota + 1
	opRead
	opCopy
	opDelete
	opVerify
	opStat
	opBuckets
	opBucket
	opLogCreate
	opLogAppend
	opLogSeal
	opLogRead
	opLogRemove
	opLogList
	opCopyAll
	opVerifyAll
	opDeleteAll
	opReadParts
	opLimit
)

// hop is one store of a chain.
type hop struct {
	store   honeyant.StoreID
	node    honeyant.NodeID
	address string
}

// request is the first message of every operation. Each operation uses only some of the fields.
type request struct {
	op          operation
	incarnation uint32
	store       honeyant.StoreID
	chunk       honeyant.ChunkID
	generation  honeyant.Generation // append: the record's number
	length      uint32              // put: the chunk's length; read: number of frames; parts: of bytes
	first       uint32              // read: the first frame; parts: the first byte; bucket: which hash bucket
	eager       bool                // put: the data follows without waiting for msgReady; append: restart
	hops        []hop               // put: the rest of the chain
	ref         honeyant.ChunkRef
	record      []byte              // append
	refs        []honeyant.ChunkRef // of a batch
}

func (r *request) fields(c *wire.Codec) {
	wire.Uint(c, &r.op)
	wire.Uint(c, &r.incarnation)
	wire.Uint(c, &r.store)
	wire.Chunk(c, &r.chunk)
	wire.Uint(c, &r.generation)
	wire.Uint(c, &r.length)
	wire.Uint(c, &r.first)
	c.Bool(&r.eager)
	wire.Slice(c, &r.hops, maxHops, func(c *wire.Codec, h *hop) {
		wire.Uint(c, &h.store)
		wire.Uint(c, &h.node)
		c.String(&h.address, 300)
	})
	wire.ChunkRef(c, &r.ref)
	if r.op == opLogAppend {
		c.View(&r.record, maxMessage)
	}
	if r.op >= opCopyAll && r.op <= opDeleteAll {
		wire.Slice(c, &r.refs, MaxBatch, wire.ChunkRef)
	}
}

func decodeRequest(b []byte) (*request, error) {
	var r request
	if err := wire.Receive(b, r.fields); err != nil {
		return nil, err
	}
	if r.op == 0 || r.op >= opLimit || r.length > chunk.MaxLength {
		return nil, corrupt("operation %d of %d bytes", r.op, r.length)
	}
	return &r, nil
}

// outcome is the result of a put in one store, or of one chunk of a batch: a replica, or an error.
type outcome struct {
	store      honeyant.StoreID
	generation honeyant.Generation
	sum        honeyant.ChunkSum
	err        error
}

func encodeOutcomes(l wire.Level, all []outcome) []byte {
	return l.Marshal(func(c *wire.Codec) {
		wire.Slice(c, &all, max(maxHops+1, MaxBatch), func(c *wire.Codec, o *outcome) {
			wire.Uint(c, &o.store)
			wire.Uint(c, &o.generation)
			wire.Sum(c, &o.sum)
			var fault []byte
			if o.err != nil {
				fault = rpc.EncodeError(o.err)
			}
			c.View(&fault, maxMessage)
		})
	})
}

// decodeOutcomes decodes the output of encodeOutcomes. from is the node that sent it.
func decodeOutcomes(b []byte, from honeyant.NodeID) ([]outcome, error) {
	var all []outcome
	err := wire.Receive(b, func(c *wire.Codec) {
		wire.Slice(c, &all, max(maxHops+1, MaxBatch), func(c *wire.Codec, o *outcome) {
			wire.Uint(c, &o.store)
			wire.Uint(c, &o.generation)
			wire.Sum(c, &o.sum)
			var fault []byte
			c.View(&fault, maxMessage)
			if len(fault) > 0 {
				o.err = rpc.DecodeError(fault, from)
			}
		})
	})
	return all, err
}

// infoFields returns the codec of the replies to opStat (one entry) and opBucket.
func infoFields(all *[]chunk.Info) func(*wire.Codec) {
	return func(c *wire.Codec) {
		wire.Slice(c, all, maxMessage, func(c *wire.Codec, i *chunk.Info) {
			wire.Chunk(c, &i.ID)
			wire.Uint(c, &i.Generation)
			wire.Sum(c, &i.Sum)
			c.Bool(&i.Suspect)
		})
	}
}

// bucketFields returns the codec of the reply to opBuckets: 8 bytes per bucket, big-endian.
func bucketFields(all *[]uint64) func(*wire.Codec) {
	return func(c *wire.Codec) {
		raw := make([]byte, 8*chunk.Buckets)
		for i, v := range *all {
			binary.BigEndian.PutUint64(raw[8*i:], v)
		}
		c.Fixed(raw)
		if c.Decoding() && c.Err() == nil {
			*all = make([]uint64, chunk.Buckets)
			for i := range *all {
				(*all)[i] = binary.BigEndian.Uint64(raw[8*i:])
			}
		}
	}
}
