package fuse

import (
	"context"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// GetAttr is stat(2).
func (fs *FS) GetAttr(cancel <-chan struct{}, in *gofuse.GetAttrIn, out *gofuse.AttrOut) gofuse.Status {
	since := fs.cache.Generation()
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	c.looks()
	a, err := fs.volume.GetAttr(c.ctx, honeyant.Ino(in.NodeId))
	if err != nil {
		return status(c.told(err))
	}
	if err := fs.fencedRead(in); err != nil {
		return status(err)
	}
	if err := fs.cache.beforeSearch(c, a.Ino, c.thread); err != nil {
		return gofuse.EINTR // only the program's death or the mount's end cancels the wait
	}
	beforeRead := in.Flags()&gofuse.FUSE_GETATTR_FH != 0
	if !beforeRead {
		c.beforeCheck(&a)
	}
	c.beforeAttrs(a.Ino)
	shown, timeout := a, true
	if beforeRead {
		if h, ok := fs.files.get(in.Fh()); ok {
			var plan kernelcache.Plan
			timeout, plan = fs.cache.Revalidated(&h.pages, in.Pid, &shown)
			fs.cache.carry(plan)
		}
	}
	out.SetTimeout(0)
	if timeout && !c.byStandIn {
		out.SetTimeout(fs.keepAttr(&a, kernelcache.Request{Since: since, Thread: in.Pid}))
	}
	fs.fill(&shown, &out.Attr)
	return gofuse.OK
}

// attrMasks translates FATTR_ bits. FATTR_CTIME needs nothing: each change stamps ctime.
var attrMasks = [...]struct {
	valid uint32
	mask  meta.AttrMask
}{
	{gofuse.FATTR_MODE, meta.SetMode},
	{gofuse.FATTR_UID, meta.SetUID},
	{gofuse.FATTR_GID, meta.SetGID},
	{gofuse.FATTR_SIZE, meta.SetSize},
	{gofuse.FATTR_ATIME, meta.SetAtime},
	{gofuse.FATTR_MTIME, meta.SetMtime},
	{gofuse.FATTR_ATIME_NOW, meta.SetAtimeNow},
	{gofuse.FATTR_MTIME_NOW, meta.SetMtimeNow},
	{gofuse.FATTR_KILL_SUIDGID, meta.KillPriv},
}

// SetAttr is chmod, chown, truncate and utimensat.
func (fs *FS) SetAttr(cancel <-chan struct{}, in *gofuse.SetAttrIn, out *gofuse.AttrOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if isMtimeNudge(in) {
		return c.answerNudge(honeyant.Ino(in.NodeId), out)
	}
	if in.Valid&ownerOnly != 0 && c.byFormerOwner(honeyant.Ino(in.NodeId)) {
		return estale
	}
	if ino := honeyant.Ino(in.NodeId); in.Valid&gofuse.FATTR_SIZE != 0 {
		if in.Valid&gofuse.FATTR_FH == 0 && !fs.mayTruncate(c.ctx, ino) {
			return etxtbsy
		}
		plan, done := fs.cache.BeforeResize(ino)
		defer done()
		fs.cache.carry(plan)
	}
	ctx := c.ctx
	if in.Valid&gofuse.FATTR_FH != 0 {
		ctx = fs.through(c, in.Fh)
	}
	op := setAttrOp(&in.SetAttrInCommon)
	if err := c.addSetID(op); err != nil {
		return status(err)
	}
	changed := fs.cache.Change(honeyant.Ino(in.NodeId))
	a, err := fs.volume.SetAttr(ctx, op)
	changed(err)
	if err != nil {
		return status(err)
	}
	if in.Valid&gofuse.FATTR_SIZE != 0 {
		fs.cache.twins.Zero(a.Ino, int64(a.Size), honeyant.MaxFileSize)
	}
	_ = fs.cache.run(c, fs.cache.AttrsSet(&a, in.Valid&gofuse.FATTR_SIZE != 0, c.thread)) // the change is made
	fs.fill(&a, &out.Attr)
	out.SetTimeout(0) // F8
	return gofuse.OK
}

const (
	ownerOnly = gofuse.FATTR_MODE | gofuse.FATTR_UID | gofuse.FATTR_GID
	estale    = gofuse.Status(syscall.ESTALE)
)

// byFormerOwner reports whether the kernel has allowed a change of permissions by a file's former
// owner. It asks for no attributes before that check. After ESTALE it looks a path up again.
func (c *call) byFormerOwner(ino honeyant.Ino) bool {
	cached, known := c.fs.cache.Owner(ino)
	if !known {
		return false
	}
	a, err := c.fs.volume.GetAttr(c.ctx, ino)
	return err == nil && a.UID != cached && !credentialsOf(c.thread).privileged()
}

// beforeAttrs is due before a reply with attributes. If it fails, the kernel discards the reply.
func (c *call) beforeAttrs(ino honeyant.Ino) {
	_ = c.fs.cache.run(c, c.fs.cache.BeforeAttrs(ino, c.thread))
}

// beforeCheck is due before beforeAttrs, if the kernel may check permissions by the reply.
func (c *call) beforeCheck(a *honeyant.Attr) {
	_ = c.fs.cache.run(c, c.fs.cache.BeforeCheck(a, c.thread)) // after a failure the reply may still do
}

func isMtimeNudge(in *gofuse.SetAttrIn) bool {
	return in.Valid == gofuse.FATTR_ATIME && int64(in.Atime) == nudge.MarkSec && in.Atimensec == nudge.MarkNsec
}

// nudgeDeadline bounds the answer to a nudge, during which the file's writers wait.
const nudgeDeadline = time.Second

// nudgeRefused is the reply from which the kernel takes nothing.
const nudgeRefused = gofuse.Status(syscall.ECANCELED)

// answerNudge answers the SETATTR of a nudge, which changes nothing.
func (c *call) answerNudge(ino honeyant.Ino, out *gofuse.AttrOut) gofuse.Status {
	ctx := syncx.LazyTimeoutCause(c.ctx, nudgeDeadline, context.DeadlineExceeded)
	defer ctx.End()
	a, err := c.fs.volume.GetAttr(ctx, ino)
	if err != nil {
		return nudgeRefused
	}
	if plan := c.fs.cache.PermissionsNudged(&a, c.thread); plan != nil {
		if c.fs.cache.run(ctx, plan) != nil {
			return nudgeRefused
		}
		c.fs.fill(&a, &out.Attr)
		return gofuse.OK
	}
	if !c.fs.cache.MtimeNudged(&a) {
		return nudgeRefused
	}
	out.Attr = kernelAttr(&a)
	return gofuse.OK
}

func setAttrOp(in *gofuse.SetAttrInCommon) *meta.SetAttr {
	op := &meta.SetAttr{
		Ino:   honeyant.Ino(in.NodeId),
		Mode:  in.Mode &^ honeyant.ModeType,
		UID:   in.Uid,
		GID:   in.Gid,
		Size:  in.Size,
		Atime: honeyant.Time{Sec: int64(in.Atime), Nsec: in.Atimensec},
		Mtime: honeyant.Time{Sec: int64(in.Mtime), Nsec: in.Mtimensec},
	}
	for _, m := range attrMasks {
		if in.Valid&m.valid != 0 {
			op.Valid |= m.mask
		}
	}
	// The kernel sets the plain bit together with each NOW bit; keep only the NOW bit.
	if op.Valid&meta.SetAtimeNow != 0 {
		op.Valid &^= meta.SetAtime
	}
	if op.Valid&meta.SetMtimeNow != 0 {
		op.Valid &^= meta.SetMtime
	}
	// chown(2) clears setuid and setgid for any caller. With HANDLE_KILLPRIV_V2, the kernel leaves
	// that to the file system.
	if op.Valid&(meta.SetUID|meta.SetGID) != 0 {
		op.Valid |= meta.KillPriv
	}
	return op
}

// StatFs is statfs(2).
func (fs *FS) StatFs(cancel <-chan struct{}, h *gofuse.InHeader, out *gofuse.StatfsOut) gofuse.Status {
	c := fs.begin(cancel, h)
	defer c.done()
	s, err := fs.volume.StatFSAt(c.ctx, honeyant.Ino(h.NodeId))
	if err != nil {
		return status(err)
	}
	size := uint64(max(s.BlockSize, 512))
	*out = gofuse.StatfsOut{
		Blocks:  s.TotalBytes / size,
		Bfree:   s.FreeBytes / size,
		Bavail:  s.AvailBytes / size,
		Files:   s.Files + s.FreeFiles,
		Ffree:   s.FreeFiles,
		Bsize:   uint32(size),
		Frsize:  uint32(size),
		NameLen: s.MaxName,
	}
	return gofuse.OK
}
