package chunk

import (
	"errors"
	"testing"
)

func TestAMismatchIsKnownInTheErrorOfAnyRelease(t *testing.T) {
	for text, want := range map[string]bool{
		"chunk.Verify: 1-2-3: corrupt: frame 7 does not match its checksum":       true,
		"chunk.Verify: 1-2-3: corrupt: read /mnt/checksum/00: input/output error": false,
		"objects.Read: 1-2-3: corrupt: frame 7 is damaged or cut off":             false,
	} {
		if frame, isMismatch := MismatchedFrame(errors.New(text)); isMismatch != want || want && frame != 7 {
			t.Errorf("%s: %d, %t", text, frame, isMismatch)
		}
	}
}
