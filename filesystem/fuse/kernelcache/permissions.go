package kernelcache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// The kernel checks permissions by the mode and the owner in its inode. It asks for them once, and
// goes by the old ones if it discards the reply. For an open file that is common: a refresh or a
// write has that effect. It never discards the reply to a SETATTR. So when the permissions of an
// open file have changed, a nudge makes the kernel send one, and the request waits for that.

// permissions are what the kernel checks a caller against. The zero value is unknown.
type permissions struct{ mode, uid, gid uint32 }

func permissionsOf(a *honeyant.Attr) permissions { return permissions{a.Mode, a.UID, a.GID} }

// permissionsWait bounds a request's wait for the nudge. That needs the inode's lock, which the
// caller may hold, as fsetxattr(2) does.
const permissionsWait = time.Second

// BeforeCheck is due before BeforeAttrs, for a reply by which the kernel may check permissions.
func (c *Cache) BeforeCheck(a *honeyant.Attr, thread uint32) Plan {
	ino := a.Ino
	want := permissionsOf(a)
	doubt := false
	c.with(ino, func(f *openFile) { doubt = f.inDoubt(want) })
	if !doubt || !c.connected.Load() || c.Nudges(thread) || !c.does(forcePermissions) {
		return nil
	}
	return func(do Do) error {
		for began := syncx.NowInstant(); began.Age() < permissionsWait; {
			var done <-chan struct{}
			var work func(Do)
			c.with(ino, func(f *openFile) {
				if !f.inDoubt(want) {
					return
				}
				if f.nudge.running.n == 0 {
					work = c.force(f, thread)
				}
				done = f.nudge.running.ended()
			})
			if work != nil {
				do.start(work)
			}
			if done == nil {
				return nil
			}
			if err := do.wait(done, max(1, permissionsWait-began.Age())); err != nil {
				return err
			}
			if work != nil { // it has brought these permissions, or newer ones
				return nil
			}
		}
		return ErrLate
	}
}

// inDoubt reports whether a check must wait for a nudge. c.files is held.
func (f *openFile) inDoubt(want permissions) bool {
	return f.nudge.forced != nil || f.permissions != want && f.nudge.forceFailed.Age() >= nudgePause
}

// force begins a nudge for the permissions, and returns its work. c.files is held.
func (c *Cache) force(f *openFile, caller uint32) func(Do) {
	n := &f.nudge
	n.running.begin()
	n.forced = make(chan struct{})
	nudge := Action{Op: NudgeMtime, Ino: f.ino, Threads: [2]uint32{f.opener, caller}}
	return func(do Do) {
		err := do(nudge)
		for began := syncx.NowInstant(); c.again(f) && began.Age() < permissionsWait; {
			do.pause(replyRetry)
			err = do(nudge)
		}
		if err != nil {
			c.Log.Debug("fuse: a nudge has not brought the permissions", "inode", uint64(f.ino), "error", err)
		}
		c.files.Lock()
		defer c.files.Unlock()
		if err != nil {
			n.forceFailed = syncx.NowInstant()
		}
		close(n.forced)
		n.forced = nil
		n.running.end()
	}
}

// again reports whether the last nudge was refused because the file's size was changing.
func (c *Cache) again(f *openFile) bool {
	c.files.Lock()
	defer c.files.Unlock()
	refused := f.nudge.refused
	f.nudge.refused = false
	return refused
}

// PermissionsNudged returns the plan before the SETATTR of a nudge is answered with a. The reply
// must be an error if it fails. The plan is nil unless that nudge is for the permissions.
func (c *Cache) PermissionsNudged(a *honeyant.Attr, thread uint32) Plan {
	var f *openFile
	var taken <-chan struct{}
	c.with(a.Ino, func(open *openFile) {
		f = open
		taken = open.nudge.forced
	})
	if taken == nil {
		return nil
	}
	return func(do Do) error {
		err := c.BeforeForcedAttrs(a, thread, permissionsWait, taken)(do)
		c.files.Lock()
		defer c.files.Unlock()
		if f.opens == 0 { // nothing would hold back the next open
			return ErrBusy
		}
		if err != nil {
			f.nudge.refused = true
			return err
		}
		f.written.set(a)
		f.permissions = permissionsOf(a)
		return nil
	}
}

// ACLSet reports that a thread of this kernel has set an ACL, and perhaps the mode with it. A nudge
// follows only if a refresh will make the kernel discard the next reply: programs that copy a file
// set its other attributes next, under the inode's lock.
func (c *Cache) ACLSet(ino honeyant.Ino) {
	c.with(ino, func(f *openFile) {
		if f.paged > 0 && c.behind(f) {
			return
		}
		if a, _ := f.file.Settled(); a.UID == f.permissions.uid && a.GID == f.permissions.gid {
			f.permissions.mode = a.Mode
		}
	})
}

// showPermissions notes those of a reply. The kernel may discard it while the file is open, or
// take an earlier reply instead that is still on its way.
func (p *pages) showPermissions(a *honeyant.Attr) {
	shown := permissionsOf(a)
	if p.open == nil && p.shown.Age() >= replyDelay {
		p.permissions = shown
	} else if p.permissions != shown {
		p.permissions = permissions{}
	}
	p.shown = syncx.NowInstant()
}

// Owner returns the owner that the kernel has of a file, if that is known.
func (c *Cache) Owner(ino honeyant.Ino) (uid uint32, known bool) {
	c.files.Lock()
	defer c.files.Unlock()
	p := c.pagesOf(ino)
	if p == nil || p.permissions == (permissions{}) {
		return 0, false
	}
	return p.permissions.uid, true
}

// permissionsSet notes those of the reply to a SETATTR.
func (c *Cache) permissionsSet(a *honeyant.Attr) {
	c.files.Lock()
	defer c.files.Unlock()
	if p := c.pagesOf(a.Ino); p != nil {
		p.permissions = permissionsOf(a)
	}
}
