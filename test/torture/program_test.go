package torture

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/internal/cheap"
)

// programEnv makes the test binary a checked program. The test itself never touches a mount, so it
// cannot hang there.
const programEnv = "HONEYANT_TORTURE_PROGRAM"

// workload is a kind of checked program. It works in the directory of its name.
type workload struct {
	name    string
	needs   []string
	prepare func(*program) error // once in a colony
	step    func(*program)       // over and over during a round
	audit   func(*program)       // after each round, alone: any failure is a finding
	// parts tells one machine's processes apart. Default: one process.
	parts  func(self, next string) []string
	single bool // runs on one machine at a time
	bucket bool // needs one as a store
	// settled is an audit of a colony that status calls whole.
	settled func(*program)
}

var workloads = []workload{
	{name: "files", prepare: machineDirs, step: replaceAndRead, audit: auditFiles},
	{name: "moves", prepare: prepareMoves, step: moveAndLook, audit: auditMoves},
	{name: "growing", step: growAndRead, audit: auditGrowing},
	{name: "tails", step: growKeptOpen, audit: auditGrowing},
	{name: "appends", prepare: machineDirs, step: appendAndSync, audit: auditGrowing},
	{name: "scraps", prepare: withoutTrash, step: leaveScraps, audit: auditNew},
	{name: "churn", prepare: prepareChurn, step: churn, audit: auditFiles},
	{name: "counters", prepare: prepareCounters, step: increment, audit: auditCounters, parts: lockKinds},
	{name: "turns", prepare: prepareCounters, step: incrementInTurns, audit: auditCounters, parts: lockKinds},
	{name: "guarded", prepare: prepareCounters, step: incrementGuarded, audit: auditCounters, parts: lockKinds},
	{name: "spool", prepare: prepareSpool, step: handOver, audit: auditSpool},
	{name: "rewrites", prepare: prepareRewrites, step: rewrite, audit: auditRewrites},
	{name: "pages", prepare: prepareTables, step: updateTable, audit: auditTables},
	{name: "binds", prepare: machineDirs, step: bindAndRead, audit: auditBinds},
	{name: "times", step: overwriteInDisguise, audit: func(*program) {}},
	{name: "services", prepare: prepareCounters, step: serve, audit: auditCounters, parts: ownAndNext},
	{name: "names", prepare: prepareNames, step: claimSlowly, audit: auditNames},
	{name: "bursts", prepare: prepareBursts, step: claimQuickly, audit: auditNames},
	{name: "races", prepare: prepareNames, step: claimTogether, audit: auditNames},
	{name: "quota", prepare: prepareQuota, step: replaceAndRead, audit: auditQuota},
	{name: "snapshots", prepare: machineDirs, step: snapshot, audit: auditFiles},
	{name: "trash", prepare: machineDirs, step: writeAndRemove, audit: auditTrash},
	{name: "bulk", prepare: prepareBulk, step: unpack, audit: auditTrees, single: true},
	{name: "caches", step: shareCache, audit: auditCache},
	{name: "sessions", step: useSession, audit: auditSessions},
	{name: "trees", prepare: prepareTrees, step: deployAndRead, audit: auditFiles},
	{name: "puts", prepare: machineDirs, step: putObject, audit: auditFiles, parts: putters},
	{name: "registry", step: changeRegistry, audit: auditRegistry},
	{name: "mixed", prepare: prepareMixed, step: mix, audit: auditMixed, settled: auditSettled, bucket: true},
	{name: "git", needs: []string{"git"}, prepare: prepareGit, step: commit, audit: auditGit},
	{name: sharedSQLite, needs: []string{"sqlite3"}, prepare: prepareShared, step: insertShared, audit: auditSQLite},
	{name: "sqlite-wal", needs: []string{"sqlite3"}, prepare: prepareOwn("wal"), step: insertAlone, audit: auditSQLite, parts: ownAndNext},
	{name: "sqlite-journal", needs: []string{"sqlite3"}, prepare: prepareOwn("delete"), step: insertAlone, audit: auditSQLite, parts: ownAndNext},
	{name: "sqlite-full", needs: []string{"sqlite3"}, prepare: machineDirs, step: insertInBursts, audit: auditSQLite},
	{name: "postgres", needs: []string{postgresProgram("postgres")}, prepare: preparePostgres, step: insertPostgres, audit: auditPostgres, single: true},
}

// steady runs in every round on the healthy machines, and shows whether they go on.
var steady = workload{name: "steady", step: writeNew, audit: auditNew}

// ownAndNext makes each machine run a service of its own, and stand by for its neighbour's.
func ownAndNext(self, next string) []string { return []string{self, next} }

// program is one process of a workload.
type program struct {
	Workload, Task, Part string // Task: prepare, work, serve, list, settled or audit
	Machine, Next        string
	Machines             []string
	Mount, NodeDir       string
	Honeyant             string
	Work                 string // a directory of the host, with the history
	Round                int
	RoundBegan           time.Duration
	Living               int  // machines
	Unbroken             bool // all machines still run their first daemon
	Seed                 uint64
	Unreadable           []string     // files that fsck has called lost
	Memory               cheap.Memory // of a cheap machine

	chance  *rand.Rand
	history *os.File
	file    *os.File // kept open between steps
	steps   int
	daemon  *api.Client
}

func (p *program) main() (err error) {
	runtime.LockOSThread() // the daemon tells programs apart by their threads
	if p.Workload == "mixed" {
		syscall.Umask(0)
	}
	if p.Task == "serve" {
		stopAtSIGTERM()
	}
	all := append(slices.Concat(workloads, databases), steady, ballast, copies)
	w := all[slices.IndexFunc(all, func(w workload) bool { return w.name == p.Workload })]
	p.chance = rand.New(rand.NewPCG(p.Seed, 0))
	if p.history, err = os.OpenFile(filepath.Join(p.Work, "history"), os.O_WRONLY|os.O_APPEND, 0); err != nil {
		return err
	}
	switch p.Task {
	case "prepare":
		if err := os.Mkdir(p.path(w.name), 0o755); err != nil {
			return err
		}
		if w.prepare != nil {
			err = w.prepare(p)
		}
		return errors.Join(err, syncPath(p.path(w.name)))
	case "list":
		return filepath.Walk(p.path(w.name), func(_ string, _ os.FileInfo, err error) error {
			if errors.Is(err, os.ErrNotExist) {
				return nil
			}
			return err
		})
	case "audit":
		w.audit(p)
		return nil
	case "settled":
		w.settled(p)
		return nil
	}
	for up := false; !up && !p.stopped(); { // the machine may be starting
		up = p.do(op{Do: other, Key: w.name}, func(o *op) error {
			_, err := os.Stat(p.path(o.Key))
			return err
		})
	}
	for ; !p.stopped(); p.steps++ {
		w.step(p)
	}
	return nil
}

// Files of the host by which the test tells programs something.
const (
	fullFile = "full" // a disk of this colony has been full
	hushFile = "hush" // status can vouch for the copies only while no policy changes
	slowFile = "slow" // the test only waits
)

func (p *program) wasFull() bool { return exists(filepath.Join(p.Work, fullFile)) }

func (p *program) audits() bool { return p.Task == "audit" || p.Task == "settled" }

func stopFile(work string, round int) string { return filepath.Join(work, fmt.Sprint("stop-", round)) }

func (p *program) stopped() bool { return terminated.Load() || exists(stopFile(p.Work, p.Round)) }

// path turns a key into a path on the mount.
func (p *program) path(key ...string) string { return filepath.Join(p.Mount, filepath.Join(key...)) }

// key joins a key in the workload's directory.
func (p *program) key(parts ...any) string {
	key := p.Workload
	for _, part := range parts {
		key += fmt.Sprint("/", part)
	}
	return key
}

func (p *program) anyMachine() string { return p.Machines[p.chance.IntN(len(p.Machines))] }

// rest sleeps for a random time up to most.
func (p *program) rest(most time.Duration) { time.Sleep(time.Duration(p.chance.Int64N(int64(most)))) }

// unique returns a value that is larger than all before.
func unique() int64 { return int64(now()) }

func (p *program) record(o op) {
	o.Machine, o.Workload = p.Machine, p.Workload
	line, _ := json.Marshal(o)
	if _, err := p.history.Write(append(line, '\n')); err != nil {
		panic(err)
	}
}

// violation is an error that no fault excuses.
type violation struct{ error }

func violated(format string, args ...any) error { return violation{fmt.Errorf(format, args...)} }

// do runs and records an operation, and reports whether it succeeded. A read fills in what it saw.
func (p *program) do(o op, call func(*op) error) bool {
	o.Begin = now()
	if o.Do == put || o.Do == add {
		p.record(o)
	}
	err := call(&o)
	if o.End == 0 {
		o.End = now()
	}
	if err != nil {
		o.Err = err.Error()
		if _, broken := errors.AsType[violation](err); broken || p.audits() && !slices.Contains(p.Unreadable, o.Key) {
			o.Do = wrong
		}
	}
	p.record(o)
	if o.Do == wrong && p.audits() {
		os.Exit(0) // each further error may take 30 s
	}
	if err != nil {
		time.Sleep(50 * time.Millisecond) // errors can come at once
	}
	if p.Task == "work" && exists(filepath.Join(p.Work, slowFile)) {
		time.Sleep(300 * time.Millisecond)
	}
	return err == nil
}

// changed returns the keys that the workload has changed: all of this round, and some older ones.
func (p *program) changed() (keys []string) {
	const older = 40
	h := history{path: p.history.Name()}
	if err := h.update(); err != nil {
		panic(err)
	}
	seen := map[string]bool{}
	var old []string
	for _, o := range slices.Backward(h.ops) {
		if o.Workload != p.Workload || o.Do != put && o.Do != add || seen[o.Key] {
			continue
		}
		if seen[o.Key] = true; o.Begin >= p.RoundBegan {
			keys = append(keys, o.Key)
		} else {
			old = append(old, o.Key)
		}
	}
	p.chance.Shuffle(len(old), func(i, j int) { old[i], old[j] = old[j], old[i] })
	return append(keys, old[:min(older, len(old))]...)
}

// tell leaves a note for the other machines, outside the colony.
func (p *program) tell(value int64) {
	note := filepath.Join(p.Work, p.Workload+"-"+p.Machine)
	if err := errors.Join(os.WriteFile(note+".new", fmt.Append(nil, value), 0o644), os.Rename(note+".new", note)); err != nil {
		panic(err)
	}
}

// told reads a machine's note, or returns 0.
func (p *program) told(machine string) (value int64) {
	raw, _ := os.ReadFile(filepath.Join(p.Work, p.Workload+"-"+machine))
	fmt.Sscan(string(raw), &value)
	return value
}

func (p *program) honeyant(args ...string) error {
	_, err := output("", p.Honeyant, append(args, "--dir", p.NodeDir)...)
	return err
}

// output runs a program and returns what it printed.
func output(input, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s %s: %w: %.500s%.500s", filepath.Base(name), strings.Join(args, " "), err, exit.Stderr, out)
	}
	return strings.TrimSpace(string(out)), err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func syncPath(path string) error { return durably(path, func() error { return nil }) }

// durably makes a change in a directory and syncs it. The directory is open meanwhile, so that it
// hears of a loss.
func durably(dir string, change func() error) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := change(); err != nil {
		return err
	}
	return d.Sync()
}
