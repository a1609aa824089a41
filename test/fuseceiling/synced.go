package main

import (
	"sync"
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/meta/filelock"
)

// synced pays the least that any shared file system pays for a database. Each fsync waits for two
// copies. Each lock is a request, because the kernel's own locks hold on one machine only.
type synced struct {
	gofuse.RawFileSystem
	commit func()

	mu    sync.Mutex // guards locks
	locks map[uint64]filelock.List
}

func newSynced(fs gofuse.RawFileSystem, commit func()) *synced {
	return &synced{RawFileSystem: fs, commit: commit, locks: map[uint64]filelock.List{}}
}

func (s *synced) Fsync(<-chan struct{}, *gofuse.FsyncIn) gofuse.Status {
	s.commit()
	return gofuse.OK
}

func lockOf(in *gofuse.LkIn) filelock.Lock {
	return filelock.Lock{Kind: filelock.Posix, Write: in.Lk.Typ == syscall.F_WRLCK, Owner: in.Owner, PID: in.Lk.Pid, Start: in.Lk.Start, End: in.Lk.End}
}

func (s *synced) GetLk(_ <-chan struct{}, in *gofuse.LkIn, out *gofuse.LkOut) gofuse.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	other, conflict, err := s.locks[in.NodeId].Conflict(1, lockOf(in))
	out.Lk = gofuse.FileLock{Typ: syscall.F_UNLCK}
	if conflict {
		out.Lk = gofuse.FileLock{Typ: syscall.F_RDLCK, Pid: other.PID, Start: other.Start, End: other.End}
	}
	if other.Write {
		out.Lk.Typ = syscall.F_WRLCK
	}
	return gofuse.ToStatus(err)
}

// SetLk has only the locks that the lab's databases use: those of fcntl that do not wait.
func (s *synced) SetLk(_ <-chan struct{}, in *gofuse.LkIn) gofuse.Status {
	if in.LkFlags&gofuse.LK_FLOCK != 0 {
		return gofuse.ENOSYS
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	list, granted := s.locks[in.NodeId], true
	var err error
	if in.Lk.Typ == syscall.F_UNLCK {
		_, err = list.Unlock(1, lockOf(in))
	} else {
		_, granted, err = list.Lock(1, lockOf(in))
	}
	if s.locks[in.NodeId] = list; len(list) == 0 {
		delete(s.locks, in.NodeId)
	}
	if err == nil && !granted {
		return gofuse.EAGAIN
	}
	return gofuse.ToStatus(err)
}

// Flush releases the locks of the process that closes the file.
func (s *synced) Flush(cancel <-chan struct{}, in *gofuse.FlushIn) gofuse.Status {
	return s.SetLk(cancel, &gofuse.LkIn{InHeader: in.InHeader, Owner: in.LockOwner, Lk: gofuse.FileLock{Typ: syscall.F_UNLCK, End: filelock.MaxEnd}})
}
