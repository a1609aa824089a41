// Package filesystem makes one POSIX file system out of the colony's metadata and chunks. It has no
// code of its own: the packages below it do the work.
//
// # The way of a write and its fsync
//
//  1. A front end receives the program's write: fuse from the local kernel, or nfs from another
//     machine. For SMB, Samba serves a mount.
//  2. vfs reserves space, copies the bytes into its write buffer, and returns. The buffer lies in
//     shared memory that handover manages, so it survives a crash of the daemon.
//  3. Within a second, or at the fsync, vfs cuts the dirty bytes into chunks, and storage/replica
//     writes those to their stores.
//  4. vfs commits the chunks to the file's metadata. If the machine has the file's exclusive lease,
//     vfs/metacache adds the commit to a local journal. Otherwise vfs/session sends it to the
//     leader.
//  5. The fsync flushes the journal, and returns once a quorum of the voters has the commit on
//     disk. For a file that is synced again and again, it only appends to a write-ahead log on the
//     stores.
//
// A read takes the file's extents from vfs/metacache or the leader, and their bytes from the write
// buffer, vfs/readcache or a store. Before another machine changes the file, the leader recalls the
// lease, and fuse/kernelcache invalidates what the kernel has cached. fence stops the programs
// whose machine has lost a lock.
//
// snapshot and trash run on the leader, and keep earlier versions and deleted files. bucketmount
// shows an existing bucket as a directory, and transfer does the work of `honeyant cp`.
package filesystem
