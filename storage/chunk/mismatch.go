package chunk

// This file tells wrong bytes from a failed read, also in the error of another machine.

import (
	"fmt"
	"strings"
)

// mismatchFormat ends the error for a frame with wrong bytes. An error crosses the wire as its kind
// and its text, so these words are part of the protocol, and never change.
const mismatchFormat = "frame %d does not match its checksum"

// MismatchedFrame returns the frame whose bytes Verify could read, and has found to be wrong.
func MismatchedFrame(err error) (frame uint32, isMismatch bool) {
	text := err.Error()
	_, unparsed := fmt.Sscanf(text[max(0, strings.LastIndex(text, "frame ")):], mismatchFormat, &frame)
	return frame, unparsed == nil
}
