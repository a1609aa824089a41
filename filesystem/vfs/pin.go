package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta/lease"
)

// A Pin keeps an inode of any type from being deleted, as an open File does. It is not safe for
// concurrent use.
type Pin struct {
	f          *File
	counted    *session.Session // has counted an open for the Pin itself; may be nil
	registered bool
}

// NewPin pins an inode without a request, so an InvalidateFunc may call it. The Pin holds at once
// if the volume has a lease on the inode, and otherwise after Register. The caller must release it.
func NewPin(v *Volume, ino honeyant.Ino) *Pin {
	p := &Pin{f: v.newFile(v.inodes.hold(ino), OpenFlags{})}
	p.f.in.pins.Add(1)
	if s := v.link.Current(); s.Leases != nil {
		s.Leases.OpenLeased(p.file())
		p.counted = s
	}
	return p
}

func (p *Pin) file() lease.OpenFile { return lease.OpenFile{Volume: p.f.v.o.Volume, Ino: p.f.in.ino} }

// Register makes the Pin hold in any case, unless the inode is already deleted. After one success
// it does nothing.
func (p *Pin) Register(ctx context.Context) error {
	if !p.registered {
		if err := p.f.in.register(ctx); err != nil && !gone(err) {
			return err
		}
	}
	p.registered = true
	return nil
}

// Release ends the Pin, even if it returns an error.
func (p *Pin) Release(ctx context.Context) error {
	if p.counted != nil {
		p.counted.Leases.CloseLeased(p.file())
	}
	p.f.in.pins.Add(-1)
	return p.f.giveBack(ctx)
}

// usedByPrograms reports whether the inode has a File that is no Pin.
func (in *inode) usedByPrograms() bool {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	return in.opens > int(in.pins.Load())
}
