// Package fuse lets the kernel mount a volume. FS answers FUSE requests from a vfs.Volume, and
// Mount connects it to the kernel at a path.
//
// FS is a gofuse.RawFileSystem. A node ID is an inode number, or briefly a stand-in for one
// (moved.go). Only the root may have another (inner_root.go). So apart from bounded caches, only
// open or bound files, open directories and requests in progress need state. The kernel enforces
// permissions and ACLs (default_permissions, POSIX_ACL), from the attributes and ACLs that it has
// cached or requests.
//
// Invariants (with the rules of doc/internals/invariants.md in brackets):
//
//	F1  There is no state per inode that is neither open nor bound, and FORGET does nothing. [28]
//	F2  The kernel caches names and attributes only as F7 and F8 allow (kernelcache), and listings
//	    under the directory's lease. An open keeps a file's pages only if the
//	    file has not changed. [15, 28]
//	F3  A panic, a lost leader or a hung store results in an errno within the volume's deadline.
//	    Only waits for locks (F_SETLKW, flock) last as long as the program wants.
//	F4  The writeback cache is never requested, and O_APPEND files bypass the page cache, so
//	    that offsets come from the leader and not from the kernel's cached size. [16]
//	F5  This package never accesses files on its own mounts. It inspects mounts through
//	    /proc/self/mountinfo, and asks them only with a deadline. The one exception is the
//	    nudge of F13, if no holder can run it.
//	F6  Each Kind has one errno (errors.go).
//	F7  A reply gets a timeout only if a lease covers it and nothing in it was invalidated since
//	    the request began. The timeout never outlasts the lease. An invalidation returns when the
//	    kernel has processed it, or all timeouts have expired. [14, 15]
//	F8  The kernel does not cache attributes from a reply that arrives after an invalidation
//	    (package kernelcache). It detects that by attr_version. The invalidation is repeated for
//	    an inode that the kernel does not know yet. Attributes from SETATTR, or from a CREATE of an
//	    existing file, get no timeout. These notifications take no lock that a request holds. [14]
//	F9  After a local change under an exclusive lease only attributes are invalidated; the kernel
//	    updates its names itself (doc/decisions/0006).
//	F10 Pages are pushed to the kernel only if nothing can have changed them since they were
//	    read. Writers wait for a push in progress (doc/decisions/0020).
//	F11 A write that bypasses the page cache runs after the dirty pages of mappings are written
//	    back, and returns after the stale pages are dropped. A write through the
//	    cache drops the pages that a READ may have loaded ahead of it.
//	F12 Capabilities come from the kernel's INIT, never from build-time headers.
//	F13 Pages and size do not depend on a reply that the kernel may discard. Before an open, a
//	    lock or attributes show a change from elsewhere, the daemon drops the pages, waits for
//	    readers of the last one, and raises the size, or has a nudge lower it.
//	    READ, WRITE and truncation never wait for that.
//	F14 No request of an inotify helper changes the volume, whichever daemon started it. What it is
//	    told about a name expires at once (echo_front.go, package inotify).
//	F15 A file that is the root of a bind mount counts as open (bound.go). [22]
//	F16 After a recall, no GETATTR of a directory is answered while the kernel has a name in it
//	    that has changed, except to a thread that will use no name, and without a timeout. A name
//	    that has not changed is never invalidated. [14]
//
// doc/reference/posix.md lists where the kernel makes a mount differ from a local file system.
//
// # Transport
//
// Requests come over /dev/fuse. Most of a small call's time goes into waking another CPU. So one
// goroutine reads and answers the requests. Another takes over when a request waits, carries more
// than 128 KiB, or has stalled for 2 to 4 ms. After an fsync the reader polls briefly (poller.go),
// which costs a sixth more processor time for such commits. Polling at other times speeds nothing
// up.
//
// # Handing a mount to the next daemon
//
// The kernel ties a request to the open device, which the holder keeps, so any process may answer
// it. The daemon reads requests straight into shared memory. Its successor asks the kernel which of
// them are still unanswered, and filesystem/handover tells it which had already taken effect.
//
// A notification can wait for a page that an unanswered request has locked, and no signal ends that
// wait. So the holder writes such notifications. If the holder is killed too, it cannot exit. The
// next daemon sees that after 5 s, aborts the connection and mounts again. It cannot do that from
// another PID namespace, or for a detached mount. Without a holder, `umount -f` frees a killed
// daemon.
//
// # Bind mounts
//
// The daemon reads the tables of all mount namespaces to find bound files (bound.go):
//
//   - before an unlink, a rename or the return of a lease, if the tables are known to have changed;
//   - every 0.5 s for 3 s after a lookup, since the leader keeps a replaced file for a second;
//   - every 2.5 s while it has pins. A pin ends when two readings lack its mount.
//
// From Linux 6.12 on, listmount tells whether the tables have changed. It misses a `mount --move`
// in another namespace, so a reading counts for 5 s at most. The inode of a mount comes from statx
// with RESOLVE_CACHED, which waits for no file system, not even the daemon's own.
//
// # ID-mapped mounts
//
// A mount asks for FUSE_ALLOW_IDMAP (Linux 6.12). The kernel then checks permissions with the
// mapping, so the daemon never learns one. Requests that create an inode carry the caller's mapped
// IDs. All others carry FUSE_INVALID_UIDGID, also on mounts without a mapping, so the header's IDs
// must not be used anywhere else. The daemon reads them from /proc where it needs them.
//
// # Close without FLUSH
//
// From Linux 5.16 on, two kinds of descriptor close without a FLUSH request. One is a new
// write-only file under an exclusive lease, in bulk work or after such a small file
// (small_files.go). The next write or fsync reports its errors. The other is a read-only
// descriptor, if this machine holds no lock on the file.
package fuse
