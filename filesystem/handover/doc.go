// Package handover defines what a daemon leaves to the next one, so that mounts survive its crash.
// All of it is in shared memory that the holder keeps open (doc/format/ledger.md):
//
//   - records in a ledger: their kinds are in records.go, and a Writer writes them;
//   - written bytes that are not stored yet, in an Arena;
//   - each mount's unanswered requests, in an inbox. Only the kernel can tell which they are.
//
// Load reads the records into a State. Package mounts then resumes each layer, from the bottom up:
//
//  1. State.ResumeSession continues the session at the leader.
//  2. vfs.Volume.Resume stores the journal and the bytes, and takes over the locks.
//  3. fuse.Resume reopens a mount's files and answers its requests.
//
// The process may be killed between any two stores, also while it resumes. So each step keeps the
// memory valid, and a repeated attempt loads it again. The next daemon may be of another version:
// add fields only at the end of a record, and never reuse a kind.
package handover
