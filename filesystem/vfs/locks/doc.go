// Package locks tracks a session's POSIX and flock locks on the files of a volume.
//
// For a file that the session holds exclusively, the leader has one lock that stands for all
// (meta.Delegation), and the programs' locks are granted here. Before another machine may use the
// file, the real locks replace the delegation at the leader. The leader always has one or the
// other, for as long as the session lives. So it never grants a conflicting lock, whatever happens
// to the lease.
//
// # Delegations
//
// A session requests the delegation when a file is locked for the second time. SwapLocks exchanges
// it for the real locks atomically. Locks belong to the session, so a silence that ends the lease
// loses none. A delegation may stand for no lock at all, so even a call that does not block waits
// up to 6 s before it reports a conflict with one.
//
// A large file can keep its delegation without the lease (keep.go). That costs one message a
// second, and a machine keeps 64 such files at most. Another machine's write waits for the real
// locks, for 10 s at most, so that no mapped page undoes it.
//
// # The order of locks and bytes
//
// These steps precede an unlock, a downgrade or the end of a delegation at the leader:
//
//  1. If a program has had a write lock, the kernel writes back and drops the file's pages.
//  2. The file is committed, and so is each file whose writers held that lock when they wrote.
//  3. The journal is flushed.
//
// After a grant by the leader, the locked file is refreshed. Other open files lose their cached
// state and their pages, unless a lease has covered them. That asks no other machine, so a file
// with a silent holder delays no lock. Before Linux 6.16, an unlock can still pass a WRITE that the
// kernel has begun by itself at that moment.
//
// # Waiting for a lock
//
// Two queues decide when a call asks for its lock: one on the machine (waiters.go), and one at the
// leader (meta/lease). Neither grants a lock. A machine's first waiter for each range polls the
// leader, with 64 polls at most. Further waiters ask every 2 to 250 ms. Only a request recalls a
// delegation or ends a silent holder, so the leader wakes a waiter that one of these blocks four
// times a second.
//
// F_GETLK flushes nothing. It sends no message if the locks are delegated, if no other machine has
// seen the file, or if a lease says that the file has no lock (lease.LocksOf).
package locks
