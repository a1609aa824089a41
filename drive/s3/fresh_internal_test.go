package s3

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
)

// Another gateway's rename can make a lookup stale. The request must not fail for that.
func TestAStaleLookupIsRepeated(t *testing.T) {
	for _, c := range []struct {
		errno        syscall.Errno
		fails, looks int
		want         error
	}{
		{syscall.ESTALE, tries - 1, tries, nil},
		{syscall.ESTALE, tries, tries, syscall.ESTALE},
		{syscall.ENOENT, 1, 1, syscall.ENOENT},
	} {
		calls := 0
		looks, err := fresh(func() (int, error) {
			if calls++; calls <= c.fails {
				return calls, &fs.PathError{Op: "stat", Path: "key", Err: c.errno}
			}
			return calls, nil
		})
		if looks != c.looks || !errors.Is(err, c.want) {
			t.Errorf("%d times %v: %d lookups, %v", c.fails, c.errno, looks, err)
		}
	}
}
