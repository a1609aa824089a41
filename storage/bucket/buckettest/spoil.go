package buckettest

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
)

// Histories returns all versions under a client's prefix, by key.
func Histories(t testing.TB, c *bucket.Client) map[string]bucket.History {
	t.Helper()
	all := map[string]bucket.History{}
	for h, err := range c.Histories(t.Context(), "", "") {
		if err != nil {
			t.Fatal(err)
		}
		all[h[0].Key] = h
	}
	return all
}

// Spoil removes each version that is not locked, and overwrites each key. With hide, it then puts
// delete markers on all.
func Spoil(t testing.TB, c *bucket.Client, hide bool) {
	t.Helper()
	for key, h := range Histories(t, c) {
		for _, v := range h {
			if err := c.DeleteVersion(t.Context(), v); err != nil && !errors.Is(err, honeyant.Permission) {
				t.Fatal(err)
			}
		}
		_, err := c.Put(t.Context(), key, make([]byte, h[0].Size))
		if err == nil && hide {
			err = c.Delete(t.Context(), key)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
