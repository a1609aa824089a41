package fuse

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta"
)

// The kernel leaves setuid and setgid to the daemon. It marks the writes and truncations of a
// caller without CAP_FSETID, but not fallocate and copy_file_range, nor what an overlayfs passes
// on. Nor does it tell the caller's groups. So the daemon reads /proc.

// credentials are what /proc shows of a thread. The zero value stands for an unknown one.
type credentials struct {
	known  bool
	fsetid bool     // it has CAP_FSETID in its own user namespace
	nested bool     // which is not the initial one
	groups []string // with its file system GID
}

func credentialsOf(thread uint32) (c credentials) {
	status := proc.Of(thread).Status()
	gids := strings.Fields(status.Text("Gid"))
	// A thread without memory is the kernel's, and acts for somebody else.
	if len(gids) != 4 || status.Text("CapEff") == "" || status.Text("VmSize") == "" {
		return c
	}
	c = credentials{known: true, fsetid: status.Number("CapEff", 16)&(1<<unix.CAP_FSETID) != 0, groups: append(strings.Fields(status.Text("Groups")), gids[3])}
	c.nested = c.fsetid && proc.Of(thread).Nested()
	return c
}

func (c credentials) privileged() bool { return c.fsetid && !c.nested }

// towards judges the thread for a file of the group gid. marked says that the kernel found it
// unprivileged, and decides alone for an unknown thread.
func (c credentials) towards(gid uint32, marked bool) posix.Caller {
	return posix.Caller{
		Privileged: !marked && (!c.known || c.privileged()),
		Outsider:   c.known && !c.fsetid && !slices.Contains(c.groups, fmt.Sprint(gid)),
	}
}

// clearSetID clears the bits that f loses when the caller changes its content.
func (c *call) clearSetID(f *vfs.File, marked bool) error {
	if f.Mode()&posix.Bits == 0 {
		return nil
	}
	a, err := c.fs.volume.GetAttr(c.ctx, f.Ino())
	if err != nil {
		return err
	}
	op := &meta.SetAttr{Ino: a.Ino, Valid: credentialsOf(c.thread).towards(a.GID, marked).Clears(a.Mode)}
	if op.Valid == 0 {
		return nil
	}
	// Without the request's number, or the next daemon would take the whole request for done.
	if _, err := c.fs.volume.SetAttr(context.WithValue(f.Through(c.ctx), metacache.RequestKey{}, uint64(0)), op); err != nil {
		return err
	}
	c.fs.cache.carry(c.fs.cache.Outdated(a.Ino))
	return nil
}

// beforeRange returns the context for a fallocate of f or a copy into it. uid is the request's.
func (c *call) beforeRange(f *vfs.File, uid uint32) (context.Context, error) {
	if keepsSetID(c.thread, uid) {
		return posix.Keep(c.ctx), nil
	}
	return c.ctx, c.clearSetID(f, true)
}

// keepsSetID reports whether a thread's changes leave the bits. cp asks once for each file, so the
// usual callers are judged without reading a file of /proc. The file's mode cannot decide: another
// machine may set a bit before the bytes are committed.
func keepsSetID(thread, uid uint32) bool {
	switch has, known := hasFsetid(thread); {
	case known && !has && uid != 0:
		return false
	case known && has && uid == 0 && proc.Of(thread).InFirstUserNamespace():
		return true
	}
	who := credentialsOf(thread)
	return who.privileged() || !who.known && uid == 0
}

// hasFsetid reports whether a thread has CAP_FSETID in its own user namespace.
func hasFsetid(thread uint32) (has, known bool) {
	if thread == 0 { // which would mean the daemon
		return false, false
	}
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3, Pid: int32(thread)}, &sets[0])
	return sets[0].Effective&(1<<unix.CAP_FSETID) != 0, err == nil
}

// addSetID adds to a truncation or a chown the bits that it clears beyond those that the kernel
// asks for.
func (c *call) addSetID(op *meta.SetAttr) error {
	if op.Valid&(meta.SetSize|meta.SetUID|meta.SetGID) == 0 || c.knownWithoutSetID(op.Ino) {
		return nil
	}
	who := credentialsOf(c.thread)
	if !who.known || who.privileged() { // which saves a request to the leader
		return nil
	}
	a, err := c.fs.volume.GetAttr(c.ctx, op.Ino)
	if caller := who.towards(a.GID, true); op.Valid&meta.SetSize != 0 {
		op.Valid |= caller.Clears(a.Mode)
	} else {
		op.Valid |= caller.ChownClears(a.Mode)
	}
	if op.Valid&meta.KillSetgid != 0 { // Linux 5.10 sends a mode too, which would set the bit again
		op.Mode &^= honeyant.ModeSetgid
	}
	return err
}

// knownWithoutSetID reports whether this machine knows, without the leader, that an inode has
// neither bit. Reading /proc costs more than the rest of a chown, and tar makes one for each file.
func (c *call) knownWithoutSetID(ino honeyant.Ino) bool {
	if c.fs.volume.InodeLease(ino) == 0 {
		return false
	}
	a, err := c.fs.volume.GetAttr(c.ctx, ino)
	return err == nil && a.Mode&posix.Bits == 0
}
