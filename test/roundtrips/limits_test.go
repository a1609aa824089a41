package roundtrips

// limits has the most round trips, or what else its name says, that each row may take.
// They leave a little room.
var limits = map[string]float64{
	"git clone, per file":                     0.11, // a Flush waits for the upload of the closed files
	"git status, warm":                        4.5,
	"git status, cold":                        60,
	"git status after another machine ran it": 12,

	"cold ls -lR, per directory":         0.3,
	"cold grep -r, per directory":        0.5,
	"cold open and read by path":         2.2,
	"cold ls -lR at 2 ms, per directory": 0.3,

	"warm code":                           0.01,
	"session on one machine":              0.01,
	"a page with code, session and cache": 4,
	"new session file":                    4.1,
	"session in turn":                     6,
	"replace a cache file":                6.1,
	"read ten unchanged cache files":      0.01,

	"rsync of a new tree, per file":              0.08, // as git clone
	"rm -r that only A has seen, per file":       0.07,
	"rm -r a minute after B listed it, per file": 0.7,
	"mv a minute after B listed it, per file":    0.75,

	// A removal may claim a job, so it waits for its commit where another machine has looked.
	"rm -r that B has just listed, per file":                 2.4,
	"that rm -r, in flushes of the journal":                  450,
	"rm -r that B has just listed with names=lazy, per file": 0.45,
	"that rm -r with names=lazy, in flushes of the journal":  20,

	// An append to a file that others have open is durable on return: an upload and a commit.
	"a log line while B follows the log": 3.3,
	"300 such lines, in commits":         300,

	"ls -l of logs that A writes, per file": 1.5,
	"a second stat of such a log":           3,

	// The program's own work is 0.5 a read.
	"cat of a busy log, per read":           1.5,
	"a line of a busy log meanwhile":        3.3,
	"the slowest line of a busy log":        12,
	"cat of a followed log, per read":       1.5,
	"a line of a followed log meanwhile":    3.3,
	"the slowest line of a followed log":    12,
	"cat of a log with O_SYNC, per read":    1.5,
	"a line of a log with O_SYNC meanwhile": 3.3,
	"the slowest line of a log with O_SYNC": 12,

	"a photo's stat and first 64 KB, cold": 0.5,
	"random read of 4 KiB, cold":           1.1,

	"1 MiB with fallocate before each write":                   20,
	"1 MiB with fallocate before each write, in commits":       4,
	"1 MiB with posix_fallocate before each write":             20,
	"1 MiB with posix_fallocate before each write, in commits": 4,
	"seeks through 300 pieces, cold":                           3,
	"seeks through 300 pieces, again":                          0.01,

	// From the start of an unlock to the return of the next holder's call.
	"long jobs of one machine, a freed lock":              0.01,
	"long jobs of two machines, a freed lock":             4,
	"jobs of 50 ms on two machines, a freed lock":         4,
	"jobs of 50 ms on three machines, a freed lock":       4,
	"long jobs of one machine, jobs during a wait":        1,
	"long jobs of two machines, jobs during a wait":       1,
	"jobs of 50 ms on two machines, jobs during a wait":   1,
	"jobs of 50 ms on three machines, jobs during a wait": 2,
	// Short jobs share a turn with the lease, which takes longer to move.
	"jobs of 1 ms on three machines, a freed lock":       9,
	"jobs of 1 ms on three machines, jobs during a wait": 40,

	"maildir delivery":               7.3,
	"maildir delivery while B reads": 8,

	"S3 put of 16 KiB":                   3.3,
	"S3 puts, eight at a time, each":     0.85,
	"the same after B listed the bucket": 1.8,

	"cold S3 list of 400 objects":         10,
	"DeleteObjects of 400 nested keys":    100,
	"the same, in flushes of the journal": 10,
}
