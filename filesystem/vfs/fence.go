package vfs

import (
	"cmp"
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Nothing that relied on a lock which is lost with its session may continue under the next one
// (V16). So each change is checked after it has obtained its session, or in the same critical
// section that buffers its bytes.

// Through returns the context for a call on the volume that a program makes through this File. The
// call fails if the File is fenced.
func (f *File) Through(ctx context.Context) context.Context {
	return context.WithValue(ctx, fileKey{}, f)
}

// UnderSession returns the context for a caller whose locks belong to the given session. Once the
// session is over, the caller's data reads, changes and lock calls fail with Unavailable.
func UnderSession(ctx context.Context, id honeyant.SessionID) context.Context {
	return context.WithValue(ctx, sessionKey{}, id)
}

// Guard makes a File subject to fencing, as a descriptor of a mount. Call it before the File is
// used. onFence is called, with no lock held, when the FenceState has changed.
func (f *File) Guard(device uint64, users fence.Users, onFence func()) {
	f.v.fences.Add(f.describe(device, users, onFence))
	if f.shut() { // since the open, when the table did not have it yet
		f.v.fences.Resume(f.guard, fence.Fenced)
	}
}

// GuardAgain is Guard for a File taken over from an earlier process, in the given state.
func (f *File) GuardAgain(device uint64, users fence.Users, state fence.State, onFence func()) {
	f.v.fences.Resume(f.describe(device, users, onFence), max(state, f.refused))
	if f.shut() {
		f.v.fences.Resume(f.guard, fence.Fenced)
	}
}

func (f *File) describe(device uint64, users fence.Users, onFence func()) *fence.Descriptor {
	d := f.guard
	d.Ino, d.Writes, d.Device, d.Users = f.in.ino, f.f.Write, device, users
	d.OnFence = func() {
		if d.Writes {
			f.v.inodes.mappings.noteFenced(f.in)
		}
		onFence()
	}
	return d
}

// FenceState returns how the File is affected by lost locks.
func (f *File) FenceState() fence.State { return f.guard.State() }

// Locking notes that a lock is about to be requested through the File, and returns the File's
// users.
func (f *File) Locking(lock filelock.Lock) fence.Users { return f.v.fences.Locking(f.guard, lock) }

// Fenced returns the error of a File that relied on a lost lock, else nil.
func (f *File) Fenced() error {
	if f.FenceState() == fence.Clear {
		return nil
	}
	_ = f.report() // the error below also covers its lost writes
	f.v.fences.ToldThrough(f.guard)
	return honeyant.E("volume.Fence", honeyant.Unavailable, f.object(), errLockLost)
}

// checkRead is a cheap checkCaller, for calls that cannot harm others.
func (f *File) checkRead(ctx context.Context) error {
	if err := f.Fenced(); err != nil {
		return err
	}
	return f.v.client.checkSession(ctx)
}

// checkWrite is checkCaller for a write. The kernel writes mapped pages back through any descriptor
// of the file. So such writes are refused on all descriptors while a fenced one may have dirtied
// the pages.
func (f *File) checkWrite(ctx context.Context, w WriteFlags) error {
	if err := cmp.Or(f.checkOwner(), f.Fenced()); err != nil {
		return err
	}
	if _, writes := f.v.fences.OnFile(f.in.ino); writes && w.Cached {
		return honeyant.E("volume.Fence", honeyant.Unavailable, f.object(), errLockLost)
	}
	if err := f.checkPages(w); err != nil {
		return err
	}
	return f.v.client.checkCaller(ctx)
}

// recheckWrite repeats checkWrite if locks were lost since it passed in *era. in.mu is held, and
// released during the check. A later loss drops the bytes that the caller buffers under in.mu.
func (f *File) recheckWrite(ctx context.Context, w WriteFlags, era *uint64) (err error) {
	for err == nil && *era != f.v.fences.Era() {
		*era = f.v.fences.Era()
		f.in.mu.Unlock()
		err = f.checkWrite(ctx, w)
		f.in.mu.Lock()
	}
	return err
}

// watchSession fences as soon as the session is found dead. A program that only uses a memory
// mapping makes no call that would detect it.
func (v *Volume) watchSession(s *session.Session) {
	if m, ok := s.Meta.(interface{ AfterFenced(func()) }); ok {
		m.AfterFenced(func() { v.bg.start(func() { v.fence(s) }) })
	}
	if m, ok := s.Meta.(interface{ WatchOwners(func(uint64)) }); ok {
		m.WatchOwners(v.owners.heard)
	}
}

// fence begins to clean up after a dead session, and calls Options.OnFenced. The rest waits for the
// next session: see expiry.prepare.
func (v *Volume) fence(s *session.Session) {
	v.fencing.Lock()
	defer v.fencing.Unlock()
	if !s.End() {
		return
	}
	end := &expiry{v: v, s: s, holder: s, lost: map[honeyant.Ino]bool{}, aside: map[honeyant.Ino]bool{}}
	end.begin()
	v.ended.Store(end)
	v.hooks.Go(func() {
		if v.o.OnFenced == nil {
			_ = v.state.DropFenced(v.bg.ctx, s, end.cause()) // it fails only when the volume closes
		} else if v.state.AwaitLastFlush(v.bg.ctx) == nil {
			v.o.OnFenced(s.Meta)
		}
	})
}

// FencedProcesses lists the processes whose calls the volume refuses. v may be nil.
func FencedProcesses(v *Volume) []fence.Process {
	if v == nil {
		return nil
	}
	all := v.fences.Processes()
	for n, p := range all {
		all[n].Dir, all[n].Name = v.client.names.of(p.File)
	}
	return all
}

// WarnedProcesses lists the processes that get, or have got, one error for a lost file. v may be
// nil.
func WarnedProcesses(v *Volume) []fence.Warned {
	if v == nil {
		return nil
	}
	return v.fences.Warned()
}
