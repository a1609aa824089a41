// Package posix has Linux's rules for when a file loses setuid and setgid, and for finding its data
// and holes. Mounts and NFS share them.
package posix

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Bits are setuid and setgid.
const Bits = honeyant.ModeSetuid | honeyant.ModeSetgid

// Caller is who changes a file.
type Caller struct {
	Privileged bool // has CAP_FSETID
	Outsider   bool // is not in the file's group
}

// Clears returns what SetAttr needs to clear the bits that a file of this mode loses when the
// caller changes its content. It returns 0 if the file loses none.
func (c Caller) Clears(mode uint32) (mask meta.AttrMask) {
	if c.Privileged || mode&honeyant.ModeType != honeyant.ModeFile {
		return 0
	}
	if mode&honeyant.ModeSetuid != 0 || mode&honeyant.ModeSetgid != 0 && mode&0o010 != 0 {
		mask = meta.KillPriv
	}
	return mask | c.ChownClears(mode)
}

// ChownClears returns what SetAttr needs for a change of owner or group. That clears the bits of a
// program by itself, for any caller.
func (c Caller) ChownClears(mode uint32) meta.AttrMask {
	if c.Privileged || !c.Outsider || mode&honeyant.ModeSetgid == 0 || mode&honeyant.ModeType == honeyant.ModeDir {
		return 0
	}
	return meta.KillSetgid
}

type keptKey struct{}

// Keep returns the context for a privileged caller's fallocate or copy, which leaves the bits.
func Keep(ctx context.Context) context.Context { return context.WithValue(ctx, keptKey{}, true) }

// Kept reports whether ctx comes from Keep.
func Kept(ctx context.Context) bool { return ctx.Value(keptKey{}) != nil }
