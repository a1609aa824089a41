// Package kernelcache owns what the kernel caches of one mount: names, attributes, listings, and
// the pages and size of files.
//
// A method of Cache is an event, such as an open, a write or a recall. It updates the inode's
// record, and returns the actions to take before the reply (Plan). The package itself never
// sleeps, starts a goroutine or makes a system call. So its tests can run it in any order against a
// model of the kernel, and leave out each safeguard in turn.
//
// The model excuses the gaps that doc/internals/fuse.md lists. To try more orders:
//
//	go test ./filesystem/fuse/kernelcache -run TestModel -seeds 10000
//
// A file counts as unchanged if the volume has counted no change other than writes through this
// kernel. While the file is closed, its version stands in for that count. The mtime never decides,
// since programs set it back.
//
// # Names and attributes
//
// The kernel keeps attributes and ACLs for 2 s at most, a name for 0.5 s, and the absence of a name
// for 0.1 s. No timeout outlasts the lease (timeouts.go). A recall expires attributes by
// INVAL_INODE with a negative offset, which takes no page lock and no i_rwsem. If a notification
// takes more than 3 s, the daemon stops giving timeouts. When leases end without a recall, as at a
// change of leader, the session invalidates everything before it acknowledges the new leader.
//
// A recall cannot expire a name, so the directory's next GETATTR verifies the names (names.go). An
// unchanged name is left alone, which keeps working directories and inner mounts safe. A changed
// one gets INVAL_ENTRY with EXPIRE_ONLY, once the threads that got the name have moved on. That
// fails if the waiting program itself holds the directory's lock, and the program then waits for
// the timeout, up to 1 s.
//
// A thread has moved on when it sends its next request, has ended, or sleeps outside file calls.
// Otherwise the daemon assumes so after half a second. Programs outside its PID namespace cannot be
// told apart, so their names get no timeout.
//
// # Changes from elsewhere
//
// A reply with attributes is not a safe way to tell the kernel of a change, for four reasons (Linux
// 6.1 to 7.3):
//
//  1. It may discard the reply. fuse_change_attributes does so if attr_version has risen since the
//     request. Page faults and sendfile do not ask at all.
//  2. It raises the size before it drops the pages. Another thread can read the zeros in the rest
//     of the last page in between.
//  3. A reader takes a page first, and looks at the size afterwards (filemap_read). If it is
//     preempted there, dropping the page does not stop it from copying the zeros.
//  4. It lowers the size without the inode's lock, and zeroes the rest of the last page. That page
//     may hold another thread's write, and the daemon would store the zeros.
//
// So the daemon refreshes an open file before it replies to an open, a granted lock or a request
// for attributes (refresh.go):
//
//  1. If the file has shrunk, a nudge reads at its new end. A short READ lowers the size and zeroes
//     nothing.
//  2. INVAL_INODE drops the pages. It waits for the READs in flight, and makes the kernel discard
//     earlier replies.
//  3. If the file has grown, the daemon waits until each reader has slept or run.
//  4. A STORE of the last byte from unreadable memory raises the size, whatever attr_version says.
//     The copy then fails, so no page changes.
//
// A refresh waits only for READ and WRITE, which never wait for it. If a READ hangs for 3 s, stat
// and open go on. A lock waits for call_deadline, and then fails and is undone. A file that keeps
// changing gets no timeout for 5 s, so that each reader names its thread in a GETATTR.
//
// # Pages of a file that is written
//
// A database would lose its page cache at each write, so the kernel does not learn the new mtime
// from an ordinary reply (mtime.go). The GETATTR before a read gets the previous mtime, until the
// checks since the last write exceed one for each 4 KiB that are cached. Other replies keep the
// pages only if those are protected: they amount to 1 MiB, and a SETATTR has given the kernel the
// file's present mode, owner and link count. Otherwise the kernel would check permissions with old
// values. Nudges need CAP_DAC_READ_SEARCH, so without it no pages are protected.
//
// pages.go says which descriptors bypass the page cache, transfer.go how reads and writes race, and
// push.go how small reads fill the cache.
package kernelcache
