// Package torture runs checked programs on the mounts of real daemons while machines fail, and
// holds the outcome against doc/reference/guarantees.md. doc/internals/torture.md says how to run
// it.
//
// # A round
//
// A round starts up to four workloads on all machines, strikes one machine, heals it or gives it
// up, and stops the programs. The leader begins to defragment just before the fault. A colony lives
// for up to six rounds. The test plays systemd and the operator: it restarts a damaged daemon, and
// promotes the second of two machines.
//
// Programs record each operation in a history. After each round the test checks the guarantees:
//
//   - no acknowledged byte is lost: Each read sees what was acknowledged before it began. Two
//     machines read the data back.
//   - fsync reports a loss: `bulk` unpacks trees of 1,500 files under a quota, takes snapshots of
//     some, and syncs them afterwards. A tree whose syncs succeeded is whole.
//   - no wrong byte: Contents follow from their version. SQLite, PostgreSQL and git check
//     themselves.
//   - open and bound files stay right: `binds` reads a bind mount of a file that another machine
//     replaces or removes. `times` keeps a file open whose size and mtime never change.
//   - no cache is stale: In `caches` all machines replace, create and remove files in one
//     directory, and look for them by name and in listings. `trees` reads the trees that other
//     machines change. `sessions` counts under `flock` in new files.
//   - a lock or a name carries its bytes: `guarded` counts in an open file under a lock on another,
//     and syncs only after the unlock. `spool` hands unsynced jobs over by rename. `sqlite` shares
//     a database with SQLite's defaults.
//   - an answered S3 put is durable and whole: `puts` makes the gateway's calls, three at a time.
//   - the colony's sites and users survive: `registry` changes and reads entries of the registry on
//     all machines.
//   - no two owners: No name is taken twice, and no counter reaches a value twice.
//   - every call ends: Programs stop within three minutes, also on a machine that never recovers.
//   - the healthy majority goes on: A writer on each healthy machine gets no error. It waits at
//     most 5 s for a dead machine and 25 s for a sick one. Reads succeed.
//   - mounts survive: No program gets `ENOTCONN` unless a daemon stopped.
//   - `status` tells the truth: After 15 s it no longer counts on an unfit machine. When it says
//     that one can fail, one is killed: always after damage to a disk, otherwise at times.
//   - damage is noticed: After a flipped bit in a table or in one of the last writes of the log,
//     the machine says that its metadata is damaged, and `fsck` does not vouch for it. Checked in
//     colonies of up to three.
//   - `fsck` tells the truth: It finds no fault in a whole colony, and does not vouch for a dead
//     machine.
//
// An operation that failed may or may not have happened. Limits of time have 5 s of slack and 50
// round trips of `DELAY`, and do not count the time in which the host itself stalls.
// `test/namespaces` checks them without slack. A killed machine loses what it had not synced to its
// disk.
//
// # Disasters
//
// A disaster goes beyond the failures that `status` allows. It gets a new colony, and chooses its
// own workloads. All machines lose power, and the test recovers as the manual says.
//
//   - `kill-compaction`: A single machine loses power at three steps of its store's compaction.
//     What must come back: all.
//   - `flip-sync-log`: The sync logs of one store have a flipped bit. A machine with sound copies
//     starts 15 s late. What must come back: all.
//   - `flip-sync-logs`: All copies of the logs have one. What must come back: all but the files
//     that `honeyant losses` names.
//   - `promote-late`: The leader is promoted. The two stores of a sync log return 15 s later. What
//     must come back: all.
//   - `promote-alone`: They never return, and are removed. What must come back: all but the files
//     that `honeyant losses` names; a read may fail only if `fsck` names the file.
//   - `restore-backup`: All metadata is erased, and restored. What must come back: all up to the
//     start of `backup now`.
//   - `restore-rewritten`: The same, after `defrag`, `repack` and `reclaim` have worked on
//     unchanged files. What must come back: all.
//   - `wrong-clock`: The site is lost, and its clocks were months or years from that of its locked
//     bucket. What must come back: all up to the `as_of` of `status`; the locks follow the bucket's
//     clock.
//   - `restore-oldest`: The bucket loses objects of older points, and then the site is lost. What
//     must come back: the oldest time that `status` had stated.
//   - `restore-zone`, `restore-bucket`: A far machine, or a new one with the bucket, is all that is
//     left. One directory has `copies=3` of its own. What must come back: all up to the `as_of` of
//     `status`.
//
// A restore must show one moment: no change without all that were acknowledged before it. `backup
// verify` must not fail before it, and the colony must take writes after it.
//
// # The tour
//
// The tour has a fixed list of stops, in tour_test.go. At each stop a fault meets the workloads
// that would show it, in a new colony. A test fails if a fault or a workload has no stop. The fault
// strikes just after a change on the victim, and a flipped bit lies in data that is needed. Five
// colonies run side by side, so the limits of time have 30 s of slack.
//
// safeguards_test.go checks the tour. It builds the program with one safeguard taken out, through
// `go build -overlay`, and runs one stop. That must fail with the expected finding.
//
// # The mixed workload
//
// `WORKLOADS=mixed` combines the features at random: policies, a bucket, tiers, quotas, private
// directories, ACLs, `cp`, `ln`, `mv`, `chmod`, overwriting, `rm`, `rm -r`, snapshots, and restores
// from both the trash and snapshots. Each machine changes one tree, and another one in the next
// round. A model knows each tree.
//
//   - bytes: Each name has the model's bytes, owner, mode and ACL, also in snapshots and after a
//     restore. A failed rename leaves the old name or the new one.
//   - visibility: A second user reads exactly the public files, and can neither list nor restore
//     the trash.
//   - copies: Once the colony is whole, each chunk gets the copies and the bucket of every name of
//     its file. It may be in the bucket alone only if all names have the tier.
//   - quotas: No directory exceeds its quota, and no link crosses its border. `quota ls` agrees
//     with what the directory shows.
//   - trash: An entry stays until it is restored, unless a disk was full. Its owner can restore it.
//
// Each change is synced. If it fails, the model forgets all that it could affect, and never uses
// those names again. A daemon that has died can keep deleted files open for ten minutes. So two
// checks hold only while no daemon has ended: each deleted file arrives in the trash, and a quota
// counts nothing else.
//
// The workload uses no policy with a single copy on a machine. The bucket is a test server that
// fails only for a machine whose cable is out. `make suite NAME=mix` runs a simulated colony
// against a similar model.
//
// # Fail-overs
//
// `make suite NAME=failover` runs SQLite in WAL mode and PostgreSQL under `honeyant run` on three
// machines. Each round hands both over to the leader or a follower, and then cuts, pauses or kills
// that machine.
//
// The test checks:
//
//   - no acknowledged commit is lost: Each start lists all rows. At the end, both databases check
//     themselves.
//   - another machine takes over: It starts the command within 10 s, plus the slack. The summary
//     has the longest time, and counts those above 10 s.
//   - the old process is killed: `--down` runs during the cut. No process is left when the machine
//     is back.
//   - nothing leaks: `fsck` agrees. The test confirms unused replicas only up to five for each
//     killed database.
//
// # Hiccups
//
// Nothing may be lost when no process dies. Real tools copy trees into a colony without fsync,
// while other machines read them.
//
// The three machines come from `test/internal/cheap`:
//
//   - processor: half of one.
//   - memory: 460 MiB for the daemon, the programs and the page cache; no swap.
//   - disk: 70 MB/s, 500 requests a second and 3 ms for a flush; it also holds the daemon's
//     program.
//   - network: a round trip of 2 ms; CUBIC, which no socket can change.
//
// Each fault strikes one machine:
//
//   - `pause`: All its processes stop.
//   - `cut`, `cut-in`, `cut-out`: It loses all packets, or those of one direction.
//   - `stall-disk`: A long read displaces its page cache. Then its disk answers neither reads nor
//     writes.
//   - `short-memory`: A program leaves it 8 MiB for the page cache.
//   - `long-queue`: It sends through a router with 2 Mbit/s and a queue of 2 s, and also writes a
//     file of 16 MiB.
//
// A hiccup strikes during a copy or just after it, mostly on the machine that copies. In some
// rounds the victim holds an unrelated `flock` that another machine wants. In some, a neighbour on
// another machine makes other names in the same directories. A scribe writes slowly beside the
// tools. Scribe and neighbour keep a copy of each byte that a call accepted.
//
// A finding names what was broken:
//
//   - `lost`: Two machines read all that was accepted, at most 30 s after the colony is whole.
//     Modes and the mtimes of files count too, except for `cp -r`. A tool that failed is excused
//     only for the names in its errors; `rsync` also for missing names, because it gives up.
//   - `error`: A hiccup below 20 s gives no program an error. Readers may miss a temporary file of
//     `rsync`.
//   - `losses`: `honeyant losses` lists nothing on any machine.
//   - `silent`: A follower keeps its lock through `stall-disk`, `short-memory` and `long-queue`.
//     This is not checked if the host itself stalled for 2 s of the round.
//
// The tour has a short form with six fixed rounds: `make suite NAME=tour STOPS=hiccups`. It does
// not check `silent`, because its host is busy.
//
// # Extending it
//
//   - To add a fault: Add a method to `provision/localcluster`, and a line to `faults` with what is
//     promised meanwhile. Give it a stop.
//   - To add a workload: Add a line to `workloads`. Wrap each operation in `program.do`: `put` and
//     `get` for a rising value, `add` and `list` for a set. Add it to a stop.
//   - To add another test with real daemons: Call `localcluster.Start`. Scripts use
//     `test/on-colony.sh`.
//
// A test that keeps files open on a mount while it restarts the daemon uses `Machine.Standby`.
// `make suite NAME=refill` empties or damages a disk in the middle of an upgrade from 0.2.0.
//
// `make suite NAME=docker` gives each machine an engine, with its own /run and /etc. It unpacks
// Debian's packages into `bin/docker`, so nothing is installed or started on the host. All other
// daemons of `localcluster` run with `HONEYANT_DOCKER=off`.
//
// Every test with real daemons uses `localcluster`, and so do the lab and `honeyant demo`.
// `test/systemd` takes only its machines from there: systemd and `honeyant up` start the daemons,
// which is what it tests.
package torture
