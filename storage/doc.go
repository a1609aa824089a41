// Package storage keeps the contents of files on the colony's disks and in buckets. It has no code
// of its own: the packages below it do the work.
//
// The unit is the chunk, an immutable sequence of bytes with checksums. Each chunk has replicas in
// the stores of different machines. The metadata lists which files use a chunk, and where its
// replicas are.
//
// # The way of a chunk
//
//  1. placement chooses stores for a new chunk by the directory's policy: on different machines,
//     and in different zones where it can.
//  2. replica streams the chunk to the first store, which forwards it to the next as it arrives.
//     Each hop verifies the checksum of every frame.
//  3. chunk, on each of those machines, appends it to a segment file through disk, and acknowledges
//     it after fdatasync. If the store is a bucket, objects encrypts the chunk, and bucket uploads
//     it.
//  4. The writer commits the chunk and its replicas to the metadata. Only then is it part of a
//     file.
//  5. To read, replica tries the local store, and then the nearest live one. It takes a damaged
//     frame from another replica, and reports the damage. diskcache keeps frames on a local disk.
//  6. maintenance, on the leader, replaces lost replicas, scrubs and rebalances the stores, and
//     deletes the chunk once no file refers to it.
//
// backup stores the metadata itself as chunks, so that a colony can be restored from its stores
// alone. retention records the recovery points of offsite copies.
package storage
