package localstate

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// record is a local change that the leader has not acknowledged yet.
type record struct {
	rec     meta.JournalRecord
	seq     uint64
	at      time.Time // when it was made; for a commit, when its oldest bytes were written
	bytes   int64
	touched []meta.Touched
	chunks  []honeyant.ChunkID
	lost    bool   // and the loss is reported
	refused bool   // lost, and certainly not applied
	awaited bool   // its caller waits for the leader
	request uint64 // the program's call that may still await a reply, or 0

	repeated bool // an earlier process made it, for a call that is handover.Repeated
}
