package meta

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// commandVersion is the first field of every log entry. The kind follows, and for a batch its
// epoch, seq and changes.
const commandVersion = 1

type commandKind uint8

const (
	commandEpoch commandKind = iota + 1 // a leadership begins
	commandBatch                        // changes of many operations
)

// command is one log entry.
type command struct {
	Kind  commandKind
	Epoch uint64 // for a batch: the epoch in which it was evaluated
	Seq   uint64 // for a batch: its position in the epoch, from 1 without gaps
	Batch kv.Batch
}

func (m *command) fields(c *wire.Codec) {
	v := uint8(commandVersion)
	wire.Uint(c, &v)
	if v != commandVersion {
		c.Failf("command version %d", v)
		return
	}
	wire.Uint(c, &m.Kind)
	switch m.Kind {
	case commandEpoch:
	case commandBatch:
		wire.Uint(c, &m.Epoch)
		wire.Uint(c, &m.Seq)
		m.Batch.Fields(c)
	default:
		c.Failf("command kind %d", m.Kind)
	}
}

// encode preallocates its buffer, because batches are large.
func (m *command) encode() []byte {
	c := wire.NewEncoder(make([]byte, 0, 32+m.Batch.Size()))
	m.fields(c)
	return c.Encoded()
}

// decodeCommand decodes a log entry. The result shares memory with raw.
func decodeCommand(raw []byte) (*command, error) {
	m := new(command)
	if err := wire.Unmarshal(raw, m.fields); err != nil {
		return nil, honeyant.E("meta.decodeCommand", honeyant.Corrupt, fmt.Sprintf("%d bytes", len(raw)), err)
	}
	splitLongKeys(&m.Batch)
	return m, nil
}

// splitLongKeys turns the long keys that a leader of release 0.4.0 writes into their pieces. That
// release cannot apply them, so all replicas that get past such an entry have the same state.
func splitLongKeys(b *kv.Batch) {
	if !slices.ContainsFunc(b.Changes(), func(ch kv.Change) bool { return record.LongTrashKey(ch.Key) }) {
		return
	}
	var stored []kv.Change
	for _, ch := range b.Changes() {
		stored = append(stored, record.TrashPieces(ch)...)
	}
	*b = *kv.BatchOf(stored)
}
