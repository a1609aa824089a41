package handover

import (
	"reflect"
	"testing"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestFileNoteWithoutUsersLoads(t *testing.T) {
	// As version 0.2.0 writes it: inode, bits, one POSIX owner, request, owner of the flock.
	raw := []byte{7, 0x83, 0x02, 1, 5, 9, 11}
	want := File{Ino: 7, Flags: FileRead | FileWrite | FileFlocked, Owners: []uint64{5}, Request: 9, Flock: 11}
	var got File
	if err := wire.Receive(raw, got.fields); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestAFileWithManyLockOwnersLoads(t *testing.T) {
	want := File{Ino: 7, Owners: make([]uint64, 100_000)}
	var got File
	if err := wire.Receive(wire.Newest.Append(nil, want.fields), got.fields); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%d owners, %v", len(got.Owners), err)
	}
}
