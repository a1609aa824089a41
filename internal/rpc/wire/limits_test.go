package wire_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestTheEncoderRefusesWhatTheDecoderWould(t *testing.T) {
	const limit = 3
	for size := limit + 1; size >= 0; size-- { // downwards: a fault must not stay in a reused codec
		text, raw, list := strings.Repeat("x", size), make([]byte, size), make([]uint8, size)
		for name, fields := range map[string]func(*wire.Codec){
			"string": func(c *wire.Codec) { c.String(&text, limit) },
			"bytes":  func(c *wire.Codec) { c.Bytes(&raw, limit) },
			"list":   func(c *wire.Codec) { wire.Slice(c, &list, limit, wire.Uint) },
			"extension": func(c *wire.Codec) {
				wire.Extend(c, []string{strings.Repeat("x", size)}, func(c *wire.Codec, s *string) { c.String(s, limit) })
			},
		} {
			length, sizing := wire.Newest.Size(fields)
			_, encoding := wire.Newest.Encode(fields)
			unchecked := wire.Newest.Marshal(fields)
			decoding := wire.Unmarshal(unchecked, fields)
			over, kind := size > limit, honeyant.Invalid
			if name == "string" || name == "extension" {
				kind = honeyant.NameTooLong
			}
			if errors.Is(sizing, kind) != over || errors.Is(encoding, kind) != over || (decoding != nil) != over || length != len(unchecked) {
				t.Errorf("%s of %d: size %d, %v; encoding: %v; decoding: %v", name, size, length, sizing, encoding, decoding)
			}
		}
	}
}
