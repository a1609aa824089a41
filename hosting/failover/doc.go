// Package failover runs a command on one machine at a time: `honeyant run --one`.
//
// The directory's owner alone keeps the data safe. This package decides who should be the owner.
// Each machine's Runner reports to a Scheduler in the leader's memory, and gets an order. A runner
// kills its command before its timeout has passed since it sent the last report that was answered.
// The scheduler lets another one take over only after that time, so the two commands do not
// overlap.
//
// # The deadlines
//
//   - The owner's runner reports every 375 ms, and 125 ms after a failure. Each confirmed report
//     lets the command run for 5.5 s from when it was sent.
//   - A second process, the Guard, kills the command when that time is up or the runner dies.
//     The time is kept in a timer of the kernel, so the guard sleeps until then.
//   - After 6 s without a report from the owner's runner, the scheduler lets one other runner take
//     the directory by force. A new leader counts from the first report that it gets.
//   - A standby reports four times a second, unless the scheduler holds its answer (hold.go).
//
// So a daemon may be away for longer than a lock would last, and a dead runner on a healthy machine
// is replaced too. doc/internals/failover.md has the rules that users meet.
package failover
