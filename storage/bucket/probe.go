package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
)

// ErrNotStored says that an upload cannot be read back.
var ErrNotStored = errors.New("the server acknowledged an upload but does not return it")

// Reason returns the cause of a client's error, without its key and kind.
func Reason(err error) error {
	if e, ok := err.(*honeyant.Error); ok && e.Err != nil {
		return e.Err
	}
	return err
}

// Probe writes, reads, lists and deletes an object, to check that all four work. A bucket
// may keep the object: that only costs space.
func (c *Client) Probe(ctx context.Context, key string) error {
	want := rand.Text()
	_, err := c.Put(ctx, key, []byte(want))
	if errors.Is(err, ErrLocked) { // an earlier probe is still there
		key += "-" + want
		_, err = c.Put(ctx, key, []byte(want))
	}
	if err != nil {
		return err
	}
	got := make([]byte, len(want)-1)
	if _, err := c.ReadAt(ctx, key, "", got, 1); err != nil && !errors.Is(err, honeyant.NotExist) {
		return err
	}
	page, err := c.List(ctx, Query{Prefix: key})
	if err != nil {
		return err
	}
	if string(got) != want[1:] || !slices.ContainsFunc(page.Objects, func(o Object) bool { return o.Key == key }) {
		return honeyant.E("bucket.Probe", honeyant.Unavailable, c.location.String(), ErrNotStored)
	}
	if err := c.Delete(ctx, key); !errors.Is(err, ErrKept) {
		return err
	}
	return nil
}
