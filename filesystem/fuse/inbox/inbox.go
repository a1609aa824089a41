// Package inbox keeps the buffers for FUSE requests in shared memory.
//
// Deprecated: it is an internal part of the crash handover.
package inbox

import (
	"os"

	"github.com/honeyant/honeyant/filesystem/handover/inbox"
)

// SmallSize is the size of the buffers for requests without file data.
const SmallSize = inbox.SmallSize

type (
	// Inbox holds the request buffers of one connection.
	Inbox = inbox.Inbox
	// Pool hands out buffers of one size.
	Pool = inbox.Pool
	// Request is a request that an earlier process read and did not answer.
	Request = inbox.Request
)

// New creates an inbox for requests of up to large bytes.
func New(large int) (*Inbox, error) { return inbox.New(large) }

// Open maps the inbox of an earlier process.
func Open(f *os.File, large int) (*Inbox, error) { return inbox.Open(f, large) }
