// Package mounts is the life cycle of a node's mounts. It opens the volume behind them, mounts and
// unmounts, brings back what is missing, and passes the mounts from one daemon to the next.
//
// # The way of a restart
//
//  1. The old daemon flushes, and reports its locks to the leader while programs go on. It then
//     finishes the requests in progress, flushes the rest, and reports its open files. It exits
//     without closing its session. A crash skips this step, so the shared memory is kept current at
//     all times.
//  2. The holder keeps the FUSE descriptors open, so calls wait in the kernel.
//  3. The new daemon receives the descriptors and the shared memory, and resumes each layer as
//     filesystem/handover describes.
//
// No step waits for a round trip for each file. Open files are reported in concurrent messages, and
// their attributes are fetched at their first use. Up to 512 files with written bytes are restored
// at once. After a crash the kernel may use the old daemon's leases for 2 s, so the volume is
// resumed only afterwards. An attempt ends after 30 s without progress. FUSE node IDs are the
// colony's inode numbers, so working directories and cached names stay valid.
package mounts
