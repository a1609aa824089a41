// This file deflates large values, so that the definitions of hundreds of host names fit into one
// entry of the registry. A small value is stored as it is.

package spec

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"io"
)

const (
	// packFrom is the size from which a value is deflated.
	packFrom = 8 << 10
	// MaxPacked bounds the size of a value before it is deflated.
	MaxPacked = 4 << 20
)

// Packed is a JSON object. A large one is stored as a string: deflated, and in base64.
type Packed []byte

// MarshalJSON implements json.Marshaler.
func (p Packed) MarshalJSON() ([]byte, error) {
	if len(p) < packFrom {
		return json.RawMessage(p).MarshalJSON()
	}
	var deflated bytes.Buffer
	w, _ := flate.NewWriter(&deflated, flate.BestCompression) // the level is valid
	_, _ = w.Write(p)                                         // a buffer takes all
	_ = w.Close()
	return json.Marshal(deflated.Bytes())
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Packed) UnmarshalJSON(text []byte) (err error) {
	if !bytes.HasPrefix(text, []byte(`"`)) {
		*p = bytes.Clone(text)
		return nil
	}
	var deflated []byte
	if err := json.Unmarshal(text, &deflated); err != nil {
		return err
	}
	*p, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(deflated)), MaxPacked+1))
	if len(*p) > MaxPacked {
		return errors.New("a packed value is too large")
	}
	return err
}
