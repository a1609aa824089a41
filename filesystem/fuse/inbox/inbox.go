// Package inbox keeps the buffers for FUSE requests in shared memory.
//
// Deprecated: it is an internal part of the crash handover.
package inbox

import (
	"os"

	"github.com/honeyant/honeyant/filesystem/handover"
)

// SmallSize is the size of the buffers for requests without file data.
const SmallSize = handover.SmallInboxSize

type (
	// Inbox holds the request buffers of one connection.
	Inbox = handover.Inbox
	// Pool hands out buffers of one size.
	Pool = handover.InboxPool
	// Request is a request that an earlier process read and did not answer.
	Request = handover.InboxRequest
)

// New creates an inbox for requests of up to large bytes.
func New(large int) (*Inbox, error) { return handover.NewInbox(large) }

// Open maps the inbox of an earlier process.
func Open(f *os.File, large int) (*Inbox, error) { return handover.OpenInbox(f, large) }
