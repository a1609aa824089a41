// Package door has what the gateway needs of a colony beyond system calls on its mount: the trash,
// owners, replacing a file without twice the quota, and whether a file has only grown. All of it
// may be used on any directory.
//
// A download compares size and mtime after each read. If they have changed, it goes on only with a
// proof that the file has merely grown (growth.go). Each inode notes the versions between which
// commits only appended. For changes that are still in this machine's buffers, the daemon has a
// random mark, which changes with any other write, a truncation, a loss or a restart. A proof can
// take a writer's whole turn with the lease, so a file that has grown is read and checked 1 MiB at
// a time, in up to 32 downloads.
package door
