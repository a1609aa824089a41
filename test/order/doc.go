// Package order tests that no lock or name overtakes the bytes that it stands for. Programs on two
// machines hand data over while one of them fails, and a bystander uses other files. It needs root,
// /dev/fuse and network namespaces. See doc/internals/suites.md.
//
// Each signal has its programs:
//
//   - `flock`, `fcntl`: Under a lock on a fourth file, each adds an entry to three files. Two of
//     those stay open.
//   - `mapping`: The same in one mapped file, which has the fcntl lock itself.
//   - `lock-file`, `mkdir`: The same in a file that is closed before the lock's name is removed.
//   - `rename`, `marker`: Each writes and closes files of 100 bytes to 1.2 MB. It renames them into
//     a spool, or makes a marker. The other reads them and removes the names.
//   - `unlink`: Both claim jobs from one spool.
//   - `log`: Both append to a file that they keep open.
//   - `sqlite`: Both commit to a database with SQLite's defaults.
//   - `mv`: The first runs `flock FILE mv` into the colony. The second waits for another lock of
//     that machine.
//
// A round has a new colony of three, one signal and one fault: `pause`, `cut`, `crash` of the
// daemon or `kill` of the machine. The fault strikes just before a signal, just after it, or
// anywhere. In half of the rounds the second program rests until then, so that the first machine
// keeps its leases. In some, the second machine writes 40 files into a directory with
// `min_copies=3` as the fault strikes. A bystander on each healthy machine saves a file of its own
// all the time.
//
// In five more rounds (`ROUNDS=innocent`), a standby takes a service's lock from the silent
// machine. `status` must name that service, and no other process, until it ends.
//
// Another program on that machine must not suffer:
//
//   - `marker`: It has run `flock FILE producer && touch done`, and must get both files through.
//   - `contested`: It has done the same, and that lock is taken too, and must leave no marker
//     without its file.
//   - `cache`: It has removed a tree, as the other machine does, and must go on writing.
//   - `mapping`: It counts in a mapped file under record locks, and must keep its count.
//   - `holder`: It has a lock, and unsynced bytes, and must keep both.
//
// A finding names what was broken:
//
//   - `impossible state`: An announced file is whole. A file of entries has no gap.
//   - `stale`, `undone after it was seen`: A program sees all that was acknowledged before, and
//     nothing that is undone later.
//   - `lost`: What was durable is there. A crash may undo the rest of the last second. A lost lock
//     may move it to `/.conflicts`, and may drop mapped pages.
//   - `out of order`, `invented`: Entries stand once, in the order of time. A fault undoes none
//     without those that followed it.
//   - `done twice`: One claim of a job succeeds, and the job does not come back.
//   - `error on a healthy machine`: Only the first program gets errors, and only after the fault.
//     Both programs work again after a restart.
//   - `held up`: A bystander waits 5 s at most. The second program waits 10 s, unless the lock is a
//     name.
//
// The limits of time have 10 s of room, and do not count the time in which the host stalls. The
// last second counts as 5 s. A fault of 5 s or more lasts until the other programs have gone on or
// missed their limit.
//
// Two last rounds copy photos into a bucket that works, at 6 Mbit/s. `TestTheSlowWriterPays` in
// filesystem/vfs judges the same exactly, on a virtual clock.
//
//   - `slow-waits`: One program saves with `fsync`. Another shares a `flock` with a second machine.
//     No step takes over 0.25 s, with 4 s of room.
//   - `slow-kill`: A program closes notes without `fsync`. Then the machine dies. Only notes and
//     photos of the last second are lost.
package order
