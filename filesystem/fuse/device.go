package fuse

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
)

// device sends notifications over a mount's open /dev/fuse. It exists because the mounts do not
// use go-fuse's server. Each write is a whole message.
type device struct {
	fd     int
	path   string
	mu     sync.RWMutex // held while a message is written
	closed bool         // guarded by mu

	hasInnerRoot bool // see inner_root.go

	// These are nil if no holder has the connection.
	notifiers *notifiers
	notices   *notifierPool // also runs the nudges
	pushes    *notifierPool
}

// Allow is what programs may do on a mount besides reading and writing files. Only root can allow
// it.
type Allow struct {
	SetUID  bool `json:"suid,omitempty"` // setuid, setgid and file capabilities apply
	Devices bool `json:"dev,omitempty"`  // device files can be opened
}

func (a Allow) mountFlags() (flags uintptr) {
	if !a.SetUID {
		flags |= unix.MS_NOSUID
	}
	if !a.Devices {
		flags |= unix.MS_NODEV
	}
	return flags
}

// mountDevice mounts on the directory path, as go-fuse does for root, and returns the connection to
// serve. It does not access path, where a guard would fail every call.
func mountDevice(path string, o *gofuse.MountOptions, allow Allow) (fd int, err error) {
	fd, err = unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	data := fmt.Sprintf("fd=%d,rootmode=%o,user_id=%d,group_id=%d,%s", fd, unix.S_IFDIR, os.Geteuid(), os.Getegid(), mountData(o))
	if err := unix.Mount(o.FsName, path, "fuse."+o.Name, allow.mountFlags(), data); err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// mountData returns the options that the kernel and fusermount have in common.
func mountData(o *gofuse.MountOptions) string {
	data := append([]string{fmt.Sprintf("max_read=%d", o.MaxWrite)}, o.Options...)
	if o.AllowOther {
		data = append(data, "allow_other")
	}
	return strings.Join(data, ",")
}

// notifyHeader is struct fuse_out_header for a notification.
type notifyHeader struct {
	length uint32
	code   int32
	unique uint64
}

type notifyInode struct {
	notifyHeader
	ino       uint64
	off, size int64
}

// notifyEntry precedes the name of a FUSE_NOTIFY_INVAL_ENTRY, which ends with a zero byte.
type notifyEntry struct {
	notifyHeader
	dir         uint64
	size, flags uint32
}

// expireOnly is FUSE_EXPIRE_ONLY. Kernels before Linux 6.2 ignore it, and drop the name.
const expireOnly = 1

// notifyStore precedes the data of a FUSE_NOTIFY_STORE.
type notifyStore struct {
	notifyHeader
	ino, off  uint64
	size, pad uint32
}

// Codes of enum fuse_notify_code.
const (
	notifyInvalInode = 2
	notifyInvalEntry = 3
	notifyStoreCode  = 4
)

func (d *device) write(message ...[]byte) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for !d.closed {
		_, err := unix.Writev(d.fd, message)
		if err != unix.EINTR {
			return err
		}
	}
	return nil
}

// notify writes a notification, as holder.WriteNotice does. If it may wait for a request, the
// holder writes it where possible: that wait would keep a killed daemon from exiting.
func (d *device) notify(notice []byte, waits bool) error {
	if waits && d.notifiers != nil {
		if answered, err := d.notices.write(notice); answered {
			return err
		}
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.closed {
		return nil
	}
	return holder.WriteNotice(d.fd, notice)
}

// raiseSize stores the last byte, from memory that cannot be read. The kernel extends the file
// first, and then fails to copy: no page changes.
func (d *device) raiseSize(ino, size uint64, busy bool) error {
	if size == 0 {
		return nil
	}
	m := notifyStore{ino: ino, off: size - 1, size: 1}
	m.length, m.code = uint32(unsafe.Sizeof(m))+m.size, notifyStoreCode
	return raised(d.notify(unsafe.Slice((*byte)(unsafe.Pointer(&m)), unsafe.Sizeof(m)), busy))
}

// runNudge has the holder run the nudge where possible, for the same reason as notify.
func (d *device) runNudge(p nudge.Call) error {
	if d.notifiers != nil {
		if answered, err := d.notices.write(p.Encode()); answered {
			return err
		} else if p.Mtime || d.notifiers.isClosed() { // not worth a daemon that cannot exit
			return unix.ENOTSUP
		}
	}
	return p.Run(d.path)
}

func (d *device) nudges(thread uint32) bool {
	return d.notices != nil && threadOfProcess(thread, int(d.notices.pid.Load())) || ownThread(thread)
}

// raised filters out the expected errors of raiseSize: the failed copy, and an unknown inode.
func raised(err error) error {
	if err == unix.EFAULT || err == unix.ENOENT {
		return nil
	}
	return err
}

// pushPackets has buffers in which a push's header and data are joined.
var pushPackets = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func (d *device) storesPages() bool { return d.pushes == nil || !d.pushes.backsOff() }

// storePages may wait for a READ. So if there is a holder, it writes the push, or nobody does.
func (d *device) storePages(ino uint64, off int64, data []byte) error {
	m := notifyStore{ino: ino, off: uint64(off), size: uint32(len(data))}
	m.length, m.code = uint32(unsafe.Sizeof(m))+m.size, notifyStoreCode
	head := unsafe.Slice((*byte)(unsafe.Pointer(&m)), unsafe.Sizeof(m))
	if d.pushes == nil {
		return d.write(head, data)
	}
	packet := pushPackets.Get().(*bytes.Buffer)
	defer pushPackets.Put(packet)
	packet.Reset()
	packet.Write(head)
	packet.Write(data)
	_, err := d.pushes.write(packet.Bytes())
	return err
}

// close does not wait for a notification in progress, which may wait for the next daemon.
func (d *device) close() {
	if d.notifiers != nil {
		d.notifiers.close()
		d.notices.closeIdle()
		d.pushes.closeIdle()
	}
	shut := func() {
		defer d.mu.Unlock()
		d.closed = true
		_ = unix.Close(d.fd) // nothing is buffered
	}
	if d.mu.TryLock() {
		shut()
	} else {
		go func() { d.mu.Lock(); shut() }()
	}
}

func (d *device) expireName(dir uint64, name string) (known bool, err error) {
	m := notifyEntry{dir: d.nodeOf(dir), size: uint32(len(name)), flags: expireOnly}
	m.length, m.code = uint32(unsafe.Sizeof(m))+m.size+1, notifyInvalEntry
	head := unsafe.Slice((*byte)(unsafe.Pointer(&m)), unsafe.Sizeof(m))
	err = d.notify(slices.Concat(head, []byte(name), []byte{0}), true)
	if err == unix.ENOENT {
		return false, nil
	}
	return true, err
}

func (d *device) expireAttrs(ino uint64) (known bool, err error) {
	return d.expireInode(ino, -1, 0, false) // attributes only, so no page is locked
}

// expireListing also drops a directory's pages. They are locked only while a reply is copied.
func (d *device) expireListing(ino uint64) error {
	_, err := d.expireInode(ino, 0, 0, false)
	return err
}

func (d *device) expirePages(ino uint64, off, length int64) error {
	_, err := d.expireInode(ino, off, length, true)
	return err
}

func (d *device) expireInode(ino uint64, off, length int64, waits bool) (known bool, err error) {
	m := notifyInode{ino: d.nodeOf(ino), off: off, size: length}
	m.length, m.code = uint32(unsafe.Sizeof(m)), notifyInvalInode
	err = d.notify(unsafe.Slice((*byte)(unsafe.Pointer(&m)), m.length), waits)
	if err == unix.ENOENT {
		return false, nil
	}
	return true, err
}

// keep starts sending notifications for s. With Options.KernelCache it lets the kernel cache
// names and attributes. stop invalidates the attributes, and then calls forget. held is nil if no
// holder has the connection.
func (fs *FS) keep(s *server, path string, held *Outlive, forget func()) (stop func(), err error) {
	minor, err := deviceOf(path)
	if err != nil {
		return nil, err
	}
	dup, err := unix.FcntlInt(uintptr(s.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	d := &device{fd: dup, path: path, hasInnerRoot: s.hasInnerRoot}
	if held != nil {
		d.notifiers = newNotifiers(held, path, dup, minor)
		d.notices = newNotifierPool(d.notifiers.open, askHolderAgain)
		d.pushes = newNotifierPool(d.notifiers.openPusher, askForPushesAgain)
	}
	k := fs.cache
	k.kernel = d
	k.Connect()
	if os.Geteuid() != 0 { // which cannot see the mounts of other users
		return func() { forget(); d.close() }, nil
	}
	tables := newMountTables(minor)
	leave := fs.bound.start(tables)
	end := func() {
		forget()
		leave()
		k.Disable()
		tables.close()
		d.close()
	}
	if !fs.options.KernelCache {
		return end, nil
	}
	if OldKernel() == "" { // older kernels take a late reply as newer than a notification (F8)
		k.Enable()
	}
	return func() {
		// Programs may still use the mount.
		k.carry(k.Recalled(nil, true))
		end()
	}, nil
}
