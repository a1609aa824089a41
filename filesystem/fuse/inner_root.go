// This file serves the volume's root as a directory below the root of the FUSE connection.
//
// From Linux 6.2 on, the kernel never caches the ACL of a connection's root. It makes that inode
// before INIT enables ACLs, and fuse_init_inode marks it for good. So each path of an ordinary user
// costs a GETXATTR. A directory that is looked up later has no such mark. So the connection has a
// few empty outer directories that lead to the inner root, and only the inner root is mounted.
//
// The rest of the package knows nothing of this: the server and the device translate its node ID.

package fuse

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// marksRoot is the first version of Linux that needs an inner root.
	marksRoot = "6.2"
	// innerRoot is the node ID of the inner root. The outer directories below the connection's root
	// have the next ones. No inode has this bit, and no stand-in has it alone.
	innerRoot = secondStandIn
	// walkDeadline limits the walk through the outer directories, which needs only this process.
	walkDeadline = 10 * time.Second
	// forEver is the timeout of their names. The kernel would detach a mount whose name is invalid.
	forEver = 100 * 365 * 24 * time.Hour
)

// outerNames lead from the connection's root to the inner root.
var outerNames = strings.Split(proc.InnerRoot[1:], "/")

// mountInnerRoot mounts the inner root of a new connection at path, and completes note. A failure
// leaves nothing behind.
//
// One goroutine makes the system calls, and another answers them. Each call may send a request:
// with any audit rule, the kernel asks for the capabilities of the file that a path names.
func mountInnerRoot(fs *FS, path string, note *handover.Mount, o MountOptions) (s *server, err error) {
	below, _, err := topmost(path)
	if err != nil {
		return nil, err
	}
	var moveErr error
	with, opened, finished := ServerOptions(o), make(chan *server), make(chan struct{})
	go func() {
		defer close(finished)
		moveErr = moveInnerRoot(path, func() error {
			fd, err := mountDevice(path, with, o.Allow)
			if err != nil {
				return err
			}
			fresh, err := openDevice(fs, fd, with, note, o.Log)
			if err == nil {
				opened <- fresh
			}
			return err
		})
	}()
	select {
	case s = <-opened:
	case <-finished:
		return nil, moveErr
	}
	if err = answerUntil(s, finished, path, below); err == nil && moveErr == nil {
		s.hasInnerRoot = true
		return s, nil
	}
	err = errors.Join(err, s.inbox.Close(), unix.Close(s.fd)) // this ends a call that waits
	if <-finished; moveErr == nil {
		err = takeBack(path, err)
	}
	return nil, errors.Join(moveErr, err)
}

// moveInnerRoot calls mount in a private namespace, and moves only the inner root to path in ours.
func moveInnerRoot(path string, mount func() error) error {
	var tree int
	err := proc.InPrivateMounts(func() (err error) {
		if err = mount(); err == nil {
			tree, err = cloneInnerRoot(path)
		}
		return err
	})
	if err != nil {
		return err
	}
	defer unix.Close(tree)
	return os.NewSyscallError("move_mount", unix.MoveMount(tree, "", unix.AT_FDCWD, path, unix.MOVE_MOUNT_F_EMPTY_PATH))
}

// cloneInnerRoot returns a detached mount of the inner root of the connection at path.
func cloneInnerRoot(path string) (tree int, err error) {
	outer, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(outer)
	found, release := nudge.Pin(proc.Self.FD(outer) + proc.InnerRoot)
	defer release()
	pin := <-found
	if pin.Err != nil {
		return -1, pin.Err
	}
	tree, err = unix.OpenTree(unix.AT_FDCWD, pin.Link, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	return tree, os.NewSyscallError("open_tree", err)
}

// answerUntil answers the requests of moveInnerRoot until it has finished. Once a mount covers
// below at path, requests come from other programs, and are left for the real server.
func answerUntil(s *server, finished <-chan struct{}, path string, below proc.Mount) error {
	buffer := make([]byte, largeRequest(mostWrite))
	for began := time.Now(); time.Since(began) < walkDeadline; {
		select {
		case <-finished:
			return nil
		default:
		}
		if ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: unix.POLLIN}}, 1); ready <= 0 {
			continue
		}
		// The move waits for its own request, so the table cannot change between this and the read.
		top, _, err := topmost(path)
		if err != nil {
			return err
		}
		if top.ID != below.ID {
			continue
		}
		n, err := s.read(buffer)
		if err == nil && n >= inHeaderSize {
			err = answerWalk(s, headerOf(buffer))
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("the inner root was not reached within %v", walkDeadline)
}

// answerWalk answers a request of the walk to the inner root, which is the only caller so far. All
// attributes expire at once, so that each later use of an outer directory asks, and is refused.
func answerWalk(s *server, h *gofuse.InHeader) error {
	attr := func(ino uint64) gofuse.Attr { return gofuse.Attr{Ino: ino, Mode: honeyant.ModeDir | 0o700, Nlink: 2} }
	node := h.NodeId
	if node == gofuse.FUSE_ROOT_ID {
		node = innerRoot + uint64(len(outerNames))
	}
	out, body := gofuse.OutHeader{Unique: h.Unique}, []byte(nil)
	switch h.Opcode {
	case opForget, opBatchForget, opInterrupt:
		return nil
	case opGetAttr:
		body = bytesOf(&gofuse.AttrOut{Attr: attr(node)})
	case opLookup: // the node IDs count down to innerRoot
		entry := gofuse.EntryOut{NodeId: node - 1, Attr: attr(node - 1)}
		if entry.NodeId == innerRoot {
			entry.Ino = uint64(honeyant.RootIno)
		}
		entry.SetEntryTimeout(forEver)
		body = bytesOf(&entry)
	default: // a label for a security module, or capabilities for the audit
		out.Status = -int32(unix.ENODATA)
	}
	out.Length = uint32(outHeader + len(body))
	return s.write(append(bytesOf(&out), body...))
}

func bytesOf[T any](v *T) []byte { return unsafe.Slice((*byte)(unsafe.Pointer(v)), unsafe.Sizeof(*v)) }

// fromKernel returns a request with the volume's root in place of the inner root. It changes a
// copy, since the next daemon may inherit the original. ok is false if the request names an outer
// directory, as only a file handle can.
func fromKernel(request []byte) (_ []byte, ok bool) {
	h := headerOf(request)
	if h.NodeId == gofuse.FUSE_ROOT_ID || h.NodeId > innerRoot && h.NodeId < standIn {
		return request, h.Opcode == opForget || h.Opcode == opStatFs // fanotify asks the outer root
	}
	// Both kinds of rename begin with the new directory.
	renames := (h.Opcode == opRename || h.Opcode == opRename2) && len(request) >= inHeaderSize+8
	intoRoot := renames && *(*uint64)(unsafe.Pointer(&request[inHeaderSize])) == innerRoot
	if h.NodeId != innerRoot && !intoRoot {
		return request, true
	}
	request = bytes.Clone(request)
	if h.NodeId == innerRoot {
		headerOf(request).NodeId = uint64(honeyant.RootIno)
	}
	if intoRoot {
		*(*uint64)(unsafe.Pointer(&request[inHeaderSize])) = uint64(honeyant.RootIno)
	}
	return request, true
}

// toKernel puts the inner root into a reply that has found the volume's root, as ".." does.
func toKernel(op uint32, reply []byte) {
	if op != opLookup || len(reply) < outHeader+int(unsafe.Sizeof(gofuse.EntryOut{})) {
		return
	}
	if entry := (*gofuse.EntryOut)(unsafe.Pointer(&reply[outHeader])); entry.NodeId == uint64(honeyant.RootIno) {
		entry.NodeId, entry.Generation = innerRoot, 0 // another generation would end the mount's root
	}
}

// nodeOf returns the node ID under which the kernel knows an inode.
func (d *device) nodeOf(ino uint64) uint64 {
	if d.hasInnerRoot && ino == uint64(honeyant.RootIno) {
		return innerRoot
	}
	return ino
}
