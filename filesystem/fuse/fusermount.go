package fuse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// fusermount runs the setuid program that mounts and unmounts for an ordinary user. It sends the
// connection of a new mount over socket.
func fusermount(ctx context.Context, socket *os.File, args ...string) error {
	for _, name := range []string{"fusermount3", "/bin/fusermount3", "fusermount", "/bin/fusermount"} {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Env, cmd.ExtraFiles = []string{"_FUSE_COMMFD=3"}, []*os.File{socket}
		switch out, err := cmd.CombinedOutput(); {
		case err == nil:
			return nil
		case socket == nil && bytes.Contains(out, []byte("busy")):
			return unix.EBUSY
		case cmd.Process != nil || ctx.Err() != nil:
			return fmt.Errorf("%s %s: %w: %s", name, args[0], err, bytes.TrimSpace(out))
		}
	}
	return errors.New("neither fusermount3 nor fusermount can be run: install the package fuse3, or run as root")
}

// mountAsUser is mountDevice for an ordinary user.
func mountAsUser(path string, o *gofuse.MountOptions) (fd int, err error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(ends[0])
	theirs := os.NewFile(uintptr(ends[1]), "fusermount")
	err = fusermount(context.Background(), theirs, "-o", fmt.Sprintf("fsname=%s,subtype=%s,%s", o.FsName, o.Name, mountData(o)), path)
	if err = errors.Join(err, theirs.Close()); err != nil {
		return -1, err
	}
	rights := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(ends[0], make([]byte, 1), rights, unix.MSG_CMSG_CLOEXEC|unix.MSG_DONTWAIT)
	if all, _ := unix.ParseSocketControlMessage(rights[:n]); len(all) == 1 {
		if fds, _ := unix.ParseUnixRights(&all[0]); len(fds) == 1 {
			return fds[0], nil
		}
	}
	return -1, errors.Join(errors.New("fusermount has sent no connection"), err)
}
