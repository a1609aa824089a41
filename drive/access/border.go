package access

import (
	"errors"

	"golang.org/x/sys/unix"
)

// BorderError is the EXDEV of a rename or link into or out of a quota.
type BorderError struct {
	Dir string // as in QuotaError
}

func (e *BorderError) Error() string {
	return "this cannot cross the border of the quota of " + e.Dir + ": it has more than 20,000 files and folders, " +
		"a quota of its own inside, or a hard link to a file that stays; move its parts, or copy it"
}

// Unwrap returns EXDEV.
func (e *BorderError) Unwrap() error { return unix.EXDEV }

// MoveError names the quota that has refused a rename, link or copy. Other errors pass.
func (v *View) MoveError(from, to string, err error) error {
	if errors.Is(err, unix.EXDEV) {
		left, _ := v.Quota(from)
		entered, _ := v.Quota(to)
		if len(left) > len(entered) { // the inner one
			entered, left = left, entered
		}
		if entered != left {
			return &BorderError{entered}
		}
	}
	return v.QuotaError(to, err)
}
