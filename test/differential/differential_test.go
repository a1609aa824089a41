package differential

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var (
	patience    = flag.String("patience", "15s", "of the colony; 0.4.0 needs off")
	oneDaemon   = flag.Bool("one_daemon", false, "serve all three mounts by one daemon, for slow kernels")
	duration    = flag.Duration("duration", 0, "run new programs for this long, in place of the fixed ones")
	seedFlag    = flag.Uint64("seed", 0, "of the first program; the next ones count up")
	count       = flag.Int("programs", 2, "how many random programs run without -duration")
	steps       = flag.Int("steps", 150, "of each program")
	contests    = flag.Int("contests", 6, "for blocking locks, after each random program")
	without     = flag.String("without", "", "operations that programs leave out, such as crash,sendfile")
	files       = flag.String("files", "testdata/*.txt", "written programs, which run first")
	lateLimit   = flag.Duration("late", time.Minute, "how long to wait for what posix.md promises within a second")
	shrinkLimit = flag.Duration("shrink", time.Minute, "how long to shrink a program that fails")
	failures    = flag.Int("failures", 1, "stop after so many")
)

func TestMain(m *testing.M) {
	user := os.Getenv(workerEnv)
	if user == "" {
		os.Exit(m.Run())
	}
	must(work(user))
}

func TestAgainstExt4(t *testing.T) {
	if testing.Short() {
		t.Skip("make suite NAME=differential runs it")
	}
	c := newColony(t) // first: it skips the test without root
	b := newBench(newExt4(t), c, *lateLimit)
	began, failed := time.Now(), 0
	defer func() { b.summarise(t, time.Since(began)) }()
	check := func(name string, p program) {
		started := time.Now()
		f := b.run(p)
		t.Logf("%s: %d steps in %v", name, len(p), time.Since(started).Round(100*time.Millisecond))
		if f == nil {
			return
		}
		t.Errorf("%s, step %d: %v", name, f.at+1, f)
		p, f = b.shrink(p, f)
		t.Logf("%s, shrunk:\n%v--- %v", name, p, f)
		failed++
		if failed == *failures {
			t.FailNow()
		}
	}
	written, err := filepath.Glob(*files)
	b.ext4.must(err)
	for _, name := range written {
		text, err := os.ReadFile(name)
		b.ext4.must(err)
		p, err := parse(string(text))
		b.ext4.must(err)
		check(name, p)
	}
	b.contend(t, writtenContests)
	first := *seedFlag
	if first == 0 && *duration > 0 {
		first = rand.Uint64N(1e9)
	}
	t.Logf("seeds from %d on", first)
	for i := 0; time.Since(began) < *duration || *duration == 0 && i < *count; i++ {
		seed := first + uint64(i)
		check(fmt.Sprint("seed ", seed), generate(b.ext4, seed, *steps, leftOut()))
		b.contend(t, randomContests(seed, *contests))
	}
}

// leftOut names the operations that programs must not use. FUSE has O_TMPFILE from Linux 6.2 on.
func leftOut() []string {
	var system unix.Utsname
	var major, minor int
	must(unix.Uname(&system))
	_, err := fmt.Sscanf(unix.ByteSliceToString(system.Release[:]), "%d.%d", &major, &minor)
	must(err)
	names := strings.Split(*without, ",")
	if slices.Compare([]int{major, minor}, []int{6, 2}) < 0 {
		names = append(names, "tmpfile")
	}
	return names
}

// shrink returns a short program that fails in the same kind of call.
func (b *bench) shrink(p program, f *failure) (program, *failure) {
	const raceTries, lateLimit = 4, 3 * time.Second
	trial := newBench(b.ext4, b.colony, lateLimit)
	began := time.Now()
	p = shrink(p[:min(f.at+1, len(p))], func(shorter program) bool {
		tries := 1
		if slices.ContainsFunc(shorter, func(s step) bool { return len(s) == 2 && s[0].name == f.step[0].name }) {
			tries = raceTries
		}
		for ; tries > 0 && time.Since(began) < *shrinkLimit; tries-- {
			again := trial.run(shorter)
			if again != nil && again.step[0].name == f.step[0].name {
				f = again
				return true
			}
		}
		return false
	})
	return p, f
}

func (b *bench) summarise(t *testing.T, took time.Duration) {
	total := 0
	for _, n := range b.calls {
		total += n
	}
	t.Logf("%d calls in %v, with %d races, %d restarts, %d reboots and %d crashes",
		total, took.Round(time.Second), b.races, b.calls["restart"], b.calls["reboot"], b.calls["crash"])
	for _, quote := range slices.Sorted(maps.Keys(b.excused)) {
		t.Logf("%6d times: %s", b.excused[quote], quote)
	}
}

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	var p program
	for i := range 100 {
		p = append(p, step{actor{"root", 1}.calls("sleep", i)})
	}
	needed := program{p[3], p[50], p[51]}
	got := shrink(p, func(shorter program) bool {
		return !slices.ContainsFunc(needed, func(s step) bool { return !strings.Contains(shorter.String(), s.String()+"\n") })
	})
	if got.String() != needed.String() {
		t.Errorf("shrunk to\n%v", got)
	}
}

func TestParse(t *testing.T) {
	const text = "ann@2 open 0 /d/a rdwr,creat 644\nroot@1 mkdir 0:d 777 || bob@3 chdir .\n"
	p, err := parse("# a comment\n" + text)
	if err != nil || p.String() != text {
		t.Errorf("read %q, %v", p, err)
	}
	for _, bad := range []string{"ann@4 getcwd", "ann@1 fly", "ann@1 stat", "root@1 unlink /../a"} {
		_, err := parse(bad)
		if err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
