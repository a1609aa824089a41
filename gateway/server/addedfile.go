package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// The additions to a Caddyfile lie beside it. A proposal takes their place only while its command
// holds a lock on it, so one that was never seen to work cannot outlive a crash.
const (
	addedSuffix    = ".added"
	proposedSuffix = ".proposed"
)

// lockDeadline bounds the wait for another command's change.
const lockDeadline = 5 * time.Minute

// Added returns the stored additions to a Caddyfile, or nil if there never were any.
func Added(file string) ([]Addition, error) {
	f, err := os.Open(file + addedSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return decodeAdded(f)
}

// additionsInUse is Added, unless a change is being tried.
func additionsInUse(file string) ([]Addition, error) {
	access.Protect(file+addedSuffix, file+addedSuffix+fsutil.LockSuffix, file+proposedSuffix, file+proposedSuffix+".new")
	f, err := os.Open(file + proposedSuffix)
	if err != nil {
		return Added(file)
	}
	defer f.Close()
	if unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != unix.EWOULDBLOCK {
		return Added(file)
	}
	return decodeAdded(f)
}

func decodeAdded(f *os.File) ([]Addition, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	// Others may be able to create files beside a Caddyfile, as in /tmp.
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() {
		return nil, fmt.Errorf("%s belongs to another user; run this as that user, or delete the file", f.Name())
	}
	all := []Addition{}
	d := json.NewDecoder(io.LimitReader(f, maxConfig))
	d.DisallowUnknownFields() // a later version's may restrict what is served
	if err := d.Decode(&all); err != nil {
		return nil, fmt.Errorf("%s is damaged or from a later version: %w. Mend or delete it", f.Name(), err)
	}
	for i, a := range all {
		if (len(a.Site) > 0) == (a.SFTP != "") || (len(a.Site) > 0) != (Source(a).asSite("").Kinds() == 1) {
			return nil, fmt.Errorf("%s: entry %d is neither a site nor SFTP. Mend or delete it", f.Name(), i+1)
		}
	}
	return all, nil
}

// Change is one change of the additions to a Caddyfile. Others wait until it is closed.
type Change struct {
	Stored []Addition

	file     string
	release  func()
	proposal *os.File // locked
}

// BeginChange waits for other changes, and reads what is stored.
func BeginChange(ctx context.Context, file string) (*Change, error) {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lockDeadline)
	defer cancel()
	release, err := fsutil.TakeLock(ctx, file+addedSuffix)
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("another command is changing %s; try again when it has ended", file+addedSuffix)
	} else if err != nil {
		return nil, err
	}
	c := &Change{file: file, release: release}
	if c.Stored, err = Added(file); err != nil {
		release()
		return nil, err
	}
	return c, nil
}

// Propose makes gateways read these additions, until Keep or Withdraw.
func (c *Change) Propose(_ context.Context, all []Addition) error {
	raw, err := json.MarshalIndent(append([]Addition{}, all...), "", "  ")
	if err != nil {
		return err
	}
	// It is locked before others can open it, since they could lock it first.
	temp := c.file + proposedSuffix + ".new"
	_ = os.Remove(temp) // of a killed command; OpenFile tells if it stays
	if c.proposal, err = os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return err
	}
	if err := unix.Flock(int(c.proposal.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return &fs.PathError{Op: "lock", Path: temp, Err: err}
	}
	_, err = c.proposal.Write(append(raw, '\n'))
	if err = errors.Join(err, c.proposal.Chmod(0o644), c.proposal.Sync()); err != nil {
		return err
	}
	return os.Rename(temp, c.file+proposedSuffix)
}

// Keep stores the proposal durably.
func (c *Change) Keep() error {
	if err := os.Rename(c.file+proposedSuffix, c.file+addedSuffix); err != nil {
		return err
	}
	return config.SyncDir(filepath.Dir(c.file))
}

// Withdraw makes gateways read what is stored.
func (c *Change) Withdraw() {
	_ = os.Remove(c.file + proposedSuffix) // without its lock it counts for nothing
	if c.proposal != nil {
		c.proposal.Close()
		c.proposal = nil
	}
}

// Close withdraws what was not kept.
func (c *Change) Close() {
	c.Withdraw()
	c.release()
}
