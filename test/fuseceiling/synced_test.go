package main

import (
	"syscall"
	"testing"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
)

func TestSyncedLocksExcludeEachOther(t *testing.T) {
	s, file := newSynced(newMemory(time.Minute), nil), gofuse.InHeader{NodeId: 2}
	by := func(owner uint64) *gofuse.LkIn {
		return &gofuse.LkIn{InHeader: file, Owner: owner, Lk: gofuse.FileLock{Typ: syscall.F_WRLCK, Start: 3, End: 7}}
	}
	if first, second := s.SetLk(nil, by(1)), s.SetLk(nil, by(2)); first != gofuse.OK || second != gofuse.EAGAIN {
		t.Errorf("the first lock gives %v, and the second %v", first, second)
	}
	var found gofuse.LkOut
	if status := s.GetLk(nil, by(2), &found); status != gofuse.OK || found.Lk != by(1).Lk {
		t.Errorf("the conflict is %+v: %v", found.Lk, status)
	}
	if closed, second := s.Flush(nil, &gofuse.FlushIn{InHeader: file, LockOwner: 1}), s.SetLk(nil, by(2)); closed != gofuse.OK || second != gofuse.OK {
		t.Errorf("the close gives %v, and the second lock then %v", closed, second)
	}
}
