// This file receives a parcel. A Request that Receive returns has a checked manifest.

package source

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/honeyant/honeyant/api/manifest"
)

// maxRequest leaves room for the flags, the environment and the checkout.
const maxRequest = manifest.MaxManifestBytes + 16<<20

// Receiver is the colony's side.
type Receiver struct {
	Request Request

	raw  *bufio.Reader // the stream as it arrives, compressed
	from *bufio.Reader
	to   io.Writer
}

// Receive reads the Request.
func Receive(from io.Reader, to io.Writer) (*Receiver, error) {
	if _, err := fmt.Fprintln(to, greeting+takesCheckout+takesNamed+asksOfIgnored+namesWays+namesEntrances+takesHeartbeats); err != nil {
		return nil, err
	}
	raw := bufio.NewReader(from)
	r := &Receiver{raw: raw, from: bufio.NewReader(flate.NewReader(raw)), to: to}
	d := json.NewDecoder(io.LimitReader(r.from, maxRequest))
	d.DisallowUnknownFields() // a later version's flag must not be dropped
	sent := struct {
		*Request
		Checkout *Checkout         `json:"checkout"` // a release before 0.8.0 sends none
		DotEnv   map[string]string `json:"dot_env"`  // and may send this instead
	}{Request: &r.Request}
	if err := d.Decode(&sent); err != nil {
		return nil, fmt.Errorf("the deploy cannot be read; if your honeyant is newer than the colony's, run honeyant upgrade with all machines: %w", err)
	}
	ahead, _ := io.ReadAll(d.Buffered()) // a copy, since the decoder's buffer has the whole request
	r.from = bufio.NewReader(io.MultiReader(bytes.NewReader(ahead), r.from))
	if end, _ := r.from.ReadByte(); end != '\n' || r.Request.Manifest == nil {
		return nil, errors.New("the deploy has not arrived whole; try again")
	}
	if sent.Checkout == nil {
		return nil, errors.New("your honeyant is too old for this colony; install the colony's release")
	}
	r.Request.Checkout = *sent.Checkout
	return r, r.Request.Manifest.Check()
}

// Ask returns the contents of some of the manifest's entries, one after another. Call it once.
func (r *Receiver) Ask(entries []int) (io.Reader, error) {
	list, _ := json.Marshal(entries) // numbers cannot fail
	_, err := fmt.Fprintf(r.to, "%s%s\n", wantPrefix, list)
	return r.from, err
}
