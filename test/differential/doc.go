// Package differential runs random programs on a local ext4 and, spread over three mounts, on a
// colony of real daemons. All results must agree, except as posix.md allows. It needs root and
// /dev/fuse. See doc/internals/suites.md.
//
// A program is text. Each line names a user, a machine and a call from
// `test/differential/operations_test.go`. Each user has a process on each machine, with its own
// descriptors, working directory and umask. Machine 1 leads at first. `||` joins two calls that
// race.
//
//	ann@2 open 0 /a rdwr,creat 644
//	root@1 restart
//	ann@2 rename /a /b none || bob@3 unlink /a
//
// The results are compared like this:
//
//   - names, bytes, modes, owners, link counts, attributes, ACLs, locks: They are equal. In the end
//     each machine reads the whole tree.
//   - inode numbers: Two files have the same number on both sides or on neither.
//   - times: One that a program has set is equal. An mtime or ctime from a clock moves on both
//     sides or on neither.
//   - blocking locks: Three processes hold locks and wait for others, beside a fourth that only
//     holds one. All calls end, and none passes the fourth. `EDEADLK` comes on both sides or on
//     neither. Without it, the processes also run on three machines.
//   - a race: Both results, and the tree afterwards, are those of one of the two orders on ext4.
//   - `restart`, `reboot`: The program goes on while the daemon is away. A reboot ends that
//     machine's processes first.
//   - `crash`: The program syncs its writes, and waits for the next daemon.
//
// POSIX leaves some results to the file system, so they are not compared: `st_blocks`, the size and
// order of a directory, which zeros are a hole, and which lock `F_GETLK` names. Races keep to one
// directory, because Linux does not walk a path atomically. No call waits for a lock, and there are
// no FIFOs, devices or `O_DIRECT`.
//
// CI runs the programs in `testdata/` and two fixed seeds. They have no crash, which takes long,
// and no `exec`: a machine that stalls does not count as running its programs.
// `make suite NAME=kernels` runs fewer on Linux 6.1. That kernel is slow, so one daemon serves all
// three mounts there (`-one_daemon`), and no leader changes.
//
// All other differences need an entry in `excuses_test.go`. Each quotes posix.md, and a test looks
// for its words there. The summary counts how often each applied. Where that page allows a second,
// the test repeats the call for up to a minute (`-late`). The colony has a patience of 15 s
// (`-patience`). So a busy host fails no run, and no run measures a delay.
//
// A program that fails is shrunk for a minute (`-shrink`), and printed. Put it into `testdata/`
// once the fault is mended. Those programs run first. To run them against a release before 0.5.0,
// set `PROGRAM` and add `TESTFLAGS=-patience=off`.
package differential
