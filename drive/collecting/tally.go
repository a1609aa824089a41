// This file counts a link's uploads in one shared file, which changes only under its flock. An
// upload's whole size is durable there before its first byte is stored. It stays counted unless its
// bytes are known to be gone and undelivered.

package collecting

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	tallyDir = ".honeyant/collected"

	// lockDeadline outlasts the time after which the colony takes a dead machine's lock away.
	lockDeadline = 20 * time.Second

	// keepTally after its link has expired, since the clocks of gateways differ.
	keepTally = 7 * 24 * time.Hour
)

// The states of a slot. An unknown one counts as taken.
const (
	free      uint32 = iota
	resumable        // under way; its visitor may come back
	streaming        // under way in a single request, which holds the lock of its partial file
	whole            // all bytes are durable; it is delivered once its partial file is gone
)

// key identifies an upload, and names its partial file.
type key [16]byte

// slot is one upload in a tally. doc/format/collected.md has its layout.
type slot struct {
	Key   key
	Size  int64
	State uint32
	Since uint32 // when it became whole, in Unix seconds
}

const slotSize = 32

func (s slot) underWay() bool { return s.State == resumable || s.State == streaming }

// Link is what counting needs to know of a link. None of it may change while the link lasts.
type Link struct {
	ID      string    // a hash of its token
	Expires time.Time // at the latest, however it is extended
	Size    int64     // of all its files
	Files   int       // at most
	Mount   string    // where this machine has the volume
}

// Room is what a link can still take.
type Room struct {
	Size  int64 `json:"size"`
	Files int   `json:"files"`
}

// Room returns what is left now. Uploads under way count in full.
func (l Link) Room() (Room, error) {
	f, err := os.OpenInRoot(l.Mount, l.tallyName())
	if errors.Is(err, fs.ErrNotExist) {
		return l.room(nil), nil
	}
	if err != nil {
		return Room{}, err
	}
	defer f.Close()
	slots, err := l.readSlots(f)
	return l.room(slots), err
}

func (l Link) room(slots []slot) Room {
	left := Room{l.Size, l.Files}
	for _, s := range slots {
		if s.State != free {
			left.Size -= min(max(s.Size, 0), left.Size)
			left.Files--
		}
	}
	return left
}

// tallyName is a scratch name, which bypasses the trash.
func (l Link) tallyName() string {
	return fmt.Sprintf("%s/%s%d-%x", tallyDir, access.TempPrefix, l.Expires.Unix(), newKey(l.ID))
}

func (l Link) readSlots(f *os.File) ([]slot, error) {
	data, err := io.ReadAll(io.LimitReader(f, int64(l.Files)*slotSize))
	if err != nil {
		return nil, err
	}
	slots := make([]slot, len(data)/slotSize)
	_, err = binary.Decode(data, binary.BigEndian, slots)
	return slots, err
}

// tally is a link's slots while this request holds their lock.
type tally struct {
	file   *os.File
	unlock func()
	slots  []slot
}

// lock opens the tally, and makes it if need be. Call close.
func (l Link) lock(ctx context.Context) (*tally, error) {
	// Every client of the colony can put a symlink there. It must not lead out of the volume.
	volume, err := os.OpenRoot(l.Mount)
	if err != nil {
		return nil, err
	}
	defer volume.Close()
	f, err := volume.OpenFile(l.tallyName(), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = createTally(volume, l.tallyName())
	}
	if err != nil {
		return nil, err
	}
	t := &tally{file: f}
	t.unlock, err = awaitLock(ctx, f)
	if err == nil {
		t.slots, err = l.readSlots(f)
	}
	if err == nil && len(t.slots) == 0 {
		err = syncParents(volume, l.tallyName())
	}
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func createTally(volume *os.Root, name string) (*os.File, error) {
	if err := volume.MkdirAll(path.Dir(tallyDir), 0o711); err != nil {
		return nil, err
	}
	if err := volume.MkdirAll(tallyDir, 0o700); err != nil {
		return nil, err
	}
	sweepTallies(volume)
	return volume.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
}

func syncParents(volume *os.Root, name string) error {
	for name != "." {
		name = path.Dir(name)
		if err := served.SyncDir(volume, name); err != nil {
			return err
		}
	}
	return nil
}

// sweepTallies removes those of expired links. If that fails, the next new tally tries again.
func sweepTallies(volume *os.Root) {
	names, _ := served.Names(volume, tallyDir)
	for _, name := range names {
		expiry, _, _ := strings.Cut(strings.TrimPrefix(name, access.TempPrefix), "-")
		seconds, err := strconv.ParseInt(expiry, 10, 64)
		if err == nil && time.Since(time.Unix(seconds, 0)) > keepTally {
			volume.Remove(path.Join(tallyDir, name))
		}
	}
}

// awaitLock polls, since a blocking flock would keep its thread after the request has ended.
func awaitLock(ctx context.Context, f *os.File) (unlock func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, lockDeadline)
	defer cancel()
	for pause := time.Millisecond; ; pause = wait.Next(pause, time.Millisecond, 50*time.Millisecond) {
		unlock, err = served.TryLock(f)
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return unlock, err
		}
		if wait.For(ctx, pause) != nil {
			return unlock, errBusy
		}
	}
}

func (t *tally) close() {
	t.unlock()
	t.file.Close()
}

// set changes or appends a slot, durably.
func (t *tally) set(i int, s slot) error {
	data, err := binary.Append(nil, binary.BigEndian, s)
	if err != nil {
		return err
	}
	if _, err := t.file.WriteAt(data, int64(i)*slotSize); err != nil {
		return err
	}
	if i == len(t.slots) {
		t.slots = append(t.slots, slot{})
	}
	t.slots[i] = s
	return t.file.Sync()
}

// add puts s into the first free slot.
func (t *tally) add(s slot) error {
	for i := range t.slots {
		if t.slots[i].State == free {
			return t.set(i, s)
		}
	}
	return t.set(len(t.slots), s)
}

// find returns the slot of an upload that is under way or else last became whole, or -1.
func (t *tally) find(k key) int {
	found := -1
	for i, s := range t.slots {
		switch {
		case s.Key != k || s.State == free:
		case s.underWay():
			return i
		case found < 0 || s.Since > t.slots[found].Since:
			found = i
		}
	}
	return found
}

func (t *tally) underWay() (n int) {
	for _, s := range t.slots {
		if s.underWay() {
			n++
		}
	}
	return n
}
