// This file lets a new upload displace an idle one, since phones fall asleep and a link allows only
// so many at once. That happens only if nothing else blocks the new upload, and never during a
// request. The idle upload's page then starts it again.

package collecting

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/drive/served"
)

// idleAfter outlasts the pause between two pieces.
const idleAfter = time.Minute

// displaceIdle discards the upload that has been idle for longest, if there is one.
func (u *upload) displaceIdle(t *tally) error {
	written := map[int]time.Time{}
	for i, s := range t.slots {
		if s.State != resumable {
			continue
		}
		info, err := u.folder.Lstat(s.partial())
		if err == nil && time.Since(info.ModTime()) >= idleAfter {
			written[i] = info.ModTime()
		}
	}
	oldestFirst := func(a, b int) int { return written[a].Compare(written[b]) }
	for _, i := range slices.SortedFunc(maps.Keys(written), oldestFirst) {
		other := &upload{folder: u.folder, slot: t.slots[i]}
		err := other.discard(t, i)
		if !errors.Is(err, served.ErrBusy) {
			return err
		}
	}
	return nil
}
