package roundtrips

// limits has the most round trips that each row may take. They leave a little room.
var limits = map[string]float64{
	"git clone, per file":                     0.08,
	"git status, warm":                        4.5,
	"git status, cold":                        105,
	"git status after another machine ran it": 95,

	"cold ls -lR, per directory":         0.65,
	"cold grep -r, per directory":        0.85,
	"cold open and read by path":         3.7,
	"cold ls -lR at 2 ms, per directory": 0.65,

	"warm code":                           0.01,
	"session on one machine":              0.01,
	"a page with code, session and cache": 13.6,
	"new session file":                    12.8,
	"session in turn":                     6.7,
	"replace a cache file":                15.5,
	"read ten unchanged cache files":      19,

	"rsync of a new tree, per file":              0.07,
	"rm -r that only A has seen, per file":       0.11,
	"rm -r a minute after B listed it, per file": 2.7,
	"mv a minute after B listed it, per file":    3.5,

	"a photo's stat and first 64 KB, cold": 0.75,
	"random read of 4 KiB, cold":           1.1,

	"maildir delivery":               7.7,
	"maildir delivery while B reads": 19,

	"S3 put of 16 KiB":                   3.6,
	"S3 puts, eight at a time, each":     0.85,
	"the same after B listed the bucket": 1.8,
}
