// Package drill checks that the backups would restore. It runs on the leader.
//
// For each source, which is the colony's own stores, a far zone or a bucket, it takes three steps:
//
//  1. It finds and reads the newest backup as a restore does, into a scratch database (source.go).
//  2. It looks for each chunk of that backup in the source, and marks those that it does not find
//     in the scratch database (chunks.go).
//  3. If there are marks, it walks the backup's tree to name the files (files.go).
//
// It also has the past of a far place audited, and its oldest point read (package maintenance).
//
// Its memory does not grow with the colony. The colony goes on meanwhile, and deletes what it no
// longer needs. The live metadata tell that from a loss.
//
// # Requests to a bucket
//
// One drill sends these requests to each bucket. `go test ./test/sim -run VerifyCosts` counts them.
//
//   - the marker: 2 GET.
//   - finding the backups: 3 LIST.
//   - reading the backups: 1 GET for each manifest and the newest label, and 2 for each part of the
//     newest backup; for its differences, 2 for each MiB.
//   - finding the chunks: 1 LIST for every 1,000 objects, twice: for the bucket, and for the
//     colony.
//   - the sample: up to 100 GET, or 400 MiB. As much again if files are only in the bucket.
//   - each sampled chunk in a pack: 1 more GET, for the index.
//   - each missing object: 1 HEAD and 1 GET.
//   - the past of a far bucket: 1 more LIST for every 1,000 objects, and 2 for packs and backups;
//     the oldest point, twice; up to 100 GET.
//   - `--all`: 1 GET for each object, and 2 if it is the only copy.
//
// A machine gets one small request for each chunk, and reads its samples itself. Only the metadata
// travel to the leader. The leader unpacks them into a temporary database, which is at most as
// large as its own.
package drill
