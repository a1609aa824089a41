package nat

import (
	"encoding/binary"
	"io"
)

// request begins each connection of rpc.ProtoRelay.
type request struct {
	Kind   byte
	Number uint64
}

const (
	kindLine   = 1 // keep this connection as a line
	kindAnswer = 2 // this is the call with that number
	kindRelay  = 3 // ring the node with that number, and relay
)

// The reply to kindRelay is one byte.
const (
	replyReady  = 0
	replyNoLine = 1
	replyBusy   = 2
)

// ping is sent on a line in place of a call's number.
const ping uint64 = 0

func (r request) write(w io.Writer) error    { return binary.Write(w, binary.BigEndian, r) }
func (r *request) read(from io.Reader) error { return binary.Read(from, binary.BigEndian, r) }
