package proc

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyAProgramsOwnCallShowsItsWork(t *testing.T) {
	const arguments = "0x3 0x7ffc1000 0x3 0x7ffc2000 0x0 0x0"
	for _, c := range []struct {
		thread string
		number int
		place  string
		want   bool
	}{
		{"a program's", unix.SYS_RENAMEAT2, "0x7ffc3000 0x7f001000", true},
		{"one that submits to a ring", unix.SYS_IO_URING_ENTER, "0x7ffc3000 0x7f001000", false},
		{"a worker made by a ring's polling thread", unix.SYS_IO_URING_SETUP, "0x0 0x0", false},
		{"a worker made during another call", unix.SYS_RENAMEAT2, "0x0 0x0", false},
	} {
		call := strings.Fields(fmt.Sprintf("%d %s %s", c.number, arguments, c.place))
		if showsWork(call) != c.want || (renamePaths(call) != nil) != c.want {
			t.Errorf("%s: shows its work: %v, paths: %v", c.thread, showsWork(call), renamePaths(call))
		}
	}
}

func TestOnlyTheCheckOfAChangeComesAfterItsLookups(t *testing.T) {
	const asking = "request_wait_answer __fuse_simple_request fuse_do_getattr "
	for frames, want := range map[string]bool{
		asking + "fuse_permission inode_permission may_delete_dentry vfs_rename filename_renameat2": true,
		asking + "fuse_perm_getattr inode_permission.part.0 may_delete vfs_unlink do_unlinkat":      true,
		asking + "fuse_permission inode_permission vfs_rename do_renameat2":                         true,
		asking + "fuse_permission inode_permission link_path_walk path_parentat do_renameat2":       false,
		asking + "fuse_permission inode_permission lookup_one_common ovl_rename vfs_rename":         false,
		asking + "fuse_permission inode_permission ovl_permission inode_permission vfs_rename":      false,
		asking + "fuse_getattr vfs_statx": false,
		"request_wait_answer vfs_rename":  false,
		"":                                false,
	} {
		var stack strings.Builder
		for frame := range strings.FieldsSeq(frames) {
			fmt.Fprintf(&stack, "[<0>] %s+0xa9/0x170 [fuse]\n", frame)
		}
		if checksChange(stack.String()) != want {
			t.Errorf("%s: want %v", frames, want)
		}
	}
}
