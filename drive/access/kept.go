// This file cleans up the temporary copies by which SFTP puts a version into the trash. A copy that
// a crash has left may be incomplete, and the file itself is still unchanged. So such a copy is
// discarded, and never renamed or given to the trash.

package access

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant/meta/record"
)

// keptMark begins the token in such a name. Those of expiring objects have no small letters.
const keptMark = "copy"

// KeptPrefix returns a new beginning for the name of a copy, or the name of a directory for it.
func KeptPrefix() string {
	return record.ExpiringPrefix + keptMark + rand.Text()[:record.ExpiringToken-len(keptMark)] + "-"
}

// IsKept reports whether a name begins with a KeptPrefix.
func IsKept(name string) bool { return strings.HasPrefix(name, record.ExpiringPrefix+keptMark) }

// abandonedKept may err on a very slow copy. Its maker then fails, and overwrites nothing.
func abandonedKept(i fs.FileInfo, now time.Time) bool {
	return IsKept(i.Name()) && now.Sub(time.Unix(statOf(i).Ctim.Unix())) > deadAfter
}

// DiscardKept removes a copy or its directory, if it exists, and bypasses the trash.
func (v *View) DiscardKept(name string) error {
	scratch := path.Join(path.Dir(name), TreePrefix+rand.Text())
	err := v.Rename(name, scratch)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return v.RemoveAll(scratch, func() error { return nil })
}
