// This file stores an upload in a hidden partial file in the link's folder, where the folder's
// quota applies. The file is created, renamed and (unless abandoned) removed under the tally's
// lock, and written under its own. It gets a visible name only when it is whole and durable, and
// never replaces a file.

package collecting

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

const (
	// maxUnderWay bounds the files that a request looks at when it seeks room.
	maxUnderWay = 100

	// remembered is how long the absence of a whole upload's partial file proves its delivery. It
	// is well below the age at which lists remove such a file.
	remembered = 12 * time.Hour
)

func newKey(parts ...string) key {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return key(sum[:len(key{})])
}

// partial returns the name of the file in which an upload under way grows.
func (s slot) partial() string {
	if s.State == streaming {
		return access.StreamPrefix + hex.EncodeToString(s.Key[:])
	}
	return access.TempPrefix + hex.EncodeToString(s.Key[:])
}

// upload is one visitor's file during one request.
type upload struct {
	link   Link
	folder *access.View // admits partial files
	name   string
	slot   slot // while it is under way

	file *served.StagedFile // the partial one
}

// open reserves room for a new upload or finds the one under way, and locks its partial file. It
// opens nothing if the file has been delivered. Call close in any case.
func (u *upload) open(ctx context.Context) (delivered bool, err error) {
	t, err := u.link.lock(ctx)
	if err != nil {
		return false, err
	}
	defer t.close()
	i := t.find(u.slot.Key)
	if i >= 0 && !t.slots[i].underWay() {
		err := u.openPartial(0)
		if !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		if time.Since(time.Unix(int64(t.slots[i].Since), 0)) < remembered {
			return true, u.folder.SyncDir(".") // the request that renamed it may have died before
		}
		i = -1
	}
	if i < 0 {
		if err := u.reserve(t); err != nil {
			return false, err
		}
	}
	if err := u.openPartial(os.O_CREATE); err != nil {
		return false, err
	}
	return false, u.folder.SyncDir(".")
}

func (u *upload) openPartial(flags int) (err error) {
	u.file, err = served.ResumeStaged(u.folder, u.slot.partial(), os.O_WRONLY|flags, 0o666)
	return err
}

func (u *upload) close() {
	if u.file != nil {
		u.file.Close()
		u.file = nil
	}
}

func (u *upload) reserve(t *tally) error {
	if err := u.reclaim(t, u.fits(t) != nil || t.underWay() >= maxUnderWay); err != nil {
		return err
	}
	if err := u.fits(t); err != nil {
		return err
	}
	if t.underWay() >= maxUnderWay {
		if err := u.displaceIdle(t); err != nil {
			return err
		}
	}
	if t.underWay() < maxUnderWay {
		return t.add(u.slot)
	}
	why := fmt.Sprintf("this link has %d unfinished uploads; try again later", maxUnderWay)
	if u.slot.State == resumable {
		return refuse(http.StatusTooManyRequests, why) // the page then does so by itself
	}
	return tooMuch(why)
}

func (u *upload) fits(t *tally) error {
	switch left := u.link.room(t.slots); {
	case left.Files <= 0:
		return tooMuch("this link takes no more files")
	case left.Size < u.slot.Size:
		return tooMuch(fmt.Sprintf("this link has room for %d more bytes", left.Size))
	}
	return nil
}

// reclaim frees the slots of the uploads that nobody will finish. Unless all is set, it looks only
// at those that u may be the retry of, since each look can be a round trip.
func (u *upload) reclaim(t *tally, all bool) error {
	for i, s := range t.slots {
		retried := s.State == streaming && s.Size == u.slot.Size
		if !s.underWay() || !all && !retried {
			continue
		}
		info, err := u.folder.Lstat(s.partial())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err == nil && s.State == resumable && !access.Stale(info, time.Now()) {
			continue
		}
		other := &upload{folder: u.folder, slot: s}
		if err := other.discard(t, i); err != nil && !errors.Is(err, served.ErrBusy) {
			return err
		}
	}
	return nil
}

// cancel gives back the room of an upload that has not been delivered.
func (u *upload) cancel(ctx context.Context) error {
	t, err := u.link.lock(ctx)
	if err != nil {
		return err
	}
	defer t.close()
	if i := t.find(u.slot.Key); i >= 0 {
		return u.discard(t, i)
	}
	return nil
}

// discard removes the partial file and frees its slot, unless it is delivered or being written.
func (u *upload) discard(t *tally, i int) error {
	u.close()
	err := u.openPartial(0)
	defer u.close()
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && t.slots[i].underWay():
		return t.set(i, slot{})
	case missing:
		return nil
	case err != nil:
		return err
	}
	if !t.slots[i].underWay() { // or a crash after the removal would make it look delivered
		if err := t.set(i, u.slot); err != nil {
			return err
		}
	}
	step("discarding")
	if err := u.folder.Remove(u.slot.partial()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := u.folder.SyncDir("."); err != nil {
		return err
	}
	step("removed")
	return t.set(i, slot{})
}

// deliver gives the whole file a name in the folder.
func (u *upload) deliver(ctx context.Context) error {
	partial := u.slot.partial()
	if err := u.file.Keep(); err != nil { // so that the tally is not locked for long
		return err
	}
	t, err := u.link.lock(ctx)
	if err != nil {
		return err
	}
	defer t.close()
	i := t.find(u.slot.Key)
	if i < 0 || u.file.CheckName() != nil { // it was removed as abandoned
		return errBusy
	}
	if err := u.folder.Adopt(partial); err != nil {
		return err
	}
	now := time.Now()
	if err := u.folder.Chtimes(partial, time.Time{}, now); err != nil { // lists keep it for a day
		return err
	}
	return u.file.Publish(func(file served.StoreWhole) error {
		step("synced")
		if err := t.set(i, slot{Key: u.slot.Key, Size: u.slot.Size, State: whole, Since: uint32(now.Unix())}); err != nil {
			return err
		}
		step("counted")
		if err := renameToFree(u.folder, file, u.name); err != nil {
			return err
		}
		step("renamed")
		return nil
	})
}

// step is where tests end a request as a crash would.
var step = func(string) {}
