// Sharing measures what machines do in one tree: it is given their mounts of the same directory,
// all on this machine, and prints operations a second, as JSON with -json. Any file system will do.
//
//	test/on-colony.sh sh -c 'bin/sharing $COLONY/m1 $COLONY/m2 $COLONY/m3'
//
// Rows that say "alone" are the measure for those below them. After each row what must hold is
// checked: no line, file or count is lost.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

var (
	files = flag.Int("files", 1000, "files of a row, at most")
	limit = flag.Duration("limit", 2*time.Second, "time of a row, at most")
	only  = flag.String("only", "", "rows whose name matches this expression")
	plain = flag.Bool("json", false, "print one JSON object")
	procs = flag.String("daemons", os.Getenv("DAEMONS"), "process numbers whose processor time is told, with blanks between them")
)

// row is one kind of work. run does it and tells how often.
type row struct {
	name string
	run  func(b *bench) int
}

var rows = []row{
	{"unlink alone", func(b *bench) int { return b.unlink(false) }},
	{"unlink seen", func(b *bench) int { return b.unlink(true) }},
	{"rename alone", func(b *bench) int { return b.rename(false) }},
	{"rename seen", func(b *bench) int { return b.rename(true) }},
	{"rm -r alone", func(b *bench) int { return b.removeTree(false) }},
	{"rm -r seen", func(b *bench) int { return b.removeTree(true) }},
	{"create alone", func(b *bench) int { return b.create(1) }}, // in a directory that nobody else has seen
	{"create two", func(b *bench) int { return b.create(2) }},
	{"create all", func(b *bench) int { return b.create(len(b.mounts)) }},
	{"append alone", func(b *bench) int { return b.appendLines(1) }},
	{"append two", func(b *bench) int { return b.appendLines(2) }},
	{"move alone", func(b *bench) int { return b.move(1) }},
	{"move two", func(b *bench) int { return b.move(2) }},
	{"count alone", func(b *bench) int { return b.count(1) }},
	{"count two", func(b *bench) int { return b.count(2) }},
	{"read 8 KiB", func(b *bench) int { return b.pages(0) }},
	{"read 8 KiB, each tenth a write", func(b *bench) int { return b.pages(10) }},
	{"list again", func(b *bench) int { return b.list() }},
}

func main() {
	runtime.LockOSThread() // as on real machines, a thread that waits for one mount has not just used another
	log.SetFlags(0)
	flag.Parse()
	if flag.NArg() < 2 {
		log.Fatal("usage: sharing [flags] MOUNT MOUNT...: two mounts of one directory or more")
	}
	match, err := regexp.Compile(*only)
	check(err)
	result := map[string]float64{}
	for _, r := range rows {
		if !match.MatchString(r.name) {
			continue
		}
		b := newBench(flag.Args(), r.name)
		n := r.run(b)
		rate := float64(n) / b.took.Seconds()
		result[r.name] = rate
		if !*plain {
			fmt.Printf("%-32s %9.0f /s  %6.2f ms of processor each\n", r.name, rate, 1000*b.spent.Seconds()/float64(max(n, 1)))
		}
		b.end()
	}
	if *plain {
		check(json.NewEncoder(os.Stdout).Encode(result))
	}
}

// bench is one row at work in a directory of its own.
type bench struct {
	mounts []string // that directory on each
	took   time.Duration
	spent  time.Duration // by the daemons
}

func newBench(mounts []string, name string) *bench {
	dir := fmt.Sprintf("sharing-%d-%s", os.Getpid(), strings.ReplaceAll(strings.ReplaceAll(name, " ", "-"), ",", ""))
	check(os.Mkdir(filepath.Join(mounts[0], dir), 0o755))
	b := &bench{}
	for _, m := range mounts {
		b.mounts = append(b.mounts, filepath.Join(m, dir))
	}
	return b
}

func (b *bench) end() { check(os.RemoveAll(b.mounts[0])) }

// measure does something on each of the first n mounts at once, again and again, and tells how
// often on each.
func (b *bench) measure(n, each int, do func(mount, i int)) []int {
	done := make([]int, n)
	before, began := daemonTime(), time.Now()
	var all sync.WaitGroup
	for m := range n {
		all.Go(func() {
			runtime.LockOSThread()
			for done[m] < each && time.Since(began) < *limit {
				do(m, done[m])
				done[m]++
			}
		})
	}
	all.Wait()
	b.took, b.spent = time.Since(began), daemonTime()-before
	return done
}

func sum(list []int) (n int) {
	for _, x := range list {
		n += x
	}
	return n
}

// fill makes files in a directory of the first mount. With seen the second one lists them, as ls -l
// does.
func (b *bench) fill(dir string, n int, seen bool) {
	check(os.MkdirAll(filepath.Join(b.mounts[0], dir), 0o755))
	for i := range n {
		put(filepath.Join(b.mounts[0], dir, name("f", i)))
	}
	if seen {
		look(filepath.Join(b.mounts[1], dir), n)
	}
}

func name(prefix string, i int) string { return prefix + strconv.Itoa(i) }

func put(path string) { check(os.WriteFile(path, make([]byte, 100), 0o644)) }

// look lists a directory with attributes, which has so many names.
func look(dir string, n int) {
	list, err := os.ReadDir(dir)
	check(err)
	for _, e := range list {
		_, err := e.Info()
		check(err)
	}
	if len(list) != n {
		log.Fatalf("%s has %d names, not %d", dir, len(list), n)
	}
}

func (b *bench) unlink(seen bool) int {
	b.fill("d", *files, seen)
	n := sum(b.measure(1, *files, func(_, i int) { check(os.Remove(filepath.Join(b.mounts[0], "d", name("f", i)))) }))
	look(filepath.Join(b.mounts[1], "d"), *files-n)
	return n
}

func (b *bench) rename(seen bool) int {
	b.fill("d", *files, seen)
	n := sum(b.measure(1, *files, func(_, i int) {
		check(os.Rename(filepath.Join(b.mounts[0], "d", name("f", i)), filepath.Join(b.mounts[0], "d", name("g", i))))
	}))
	look(filepath.Join(b.mounts[1], "d"), *files)
	return n
}

// removeTree removes directories of 200 files.
func (b *bench) removeTree(seen bool) int {
	const each = 200
	for i := range *files / each {
		b.fill(name("d", i), each, seen)
	}
	return each * sum(b.measure(1, *files/each, func(_, i int) { check(os.RemoveAll(filepath.Join(b.mounts[0], name("d", i)))) }))
}

func (b *bench) create(mounts int) int {
	b.fill("d", 1, mounts > 1)
	n := sum(b.measure(mounts, *files, func(m, i int) { put(filepath.Join(b.mounts[m], "d", fmt.Sprint("m", m, "-", i))) }))
	look(filepath.Join(b.mounts[1], "d"), n+1)
	return n
}

func (b *bench) appendLines(mounts int) int {
	const size = 100
	path := func(m int) string { return filepath.Join(b.mounts[m], "log") }
	put(path(0))
	n := sum(b.measure(mounts, *files, func(m, i int) {
		f, err := os.OpenFile(path(m), os.O_WRONLY|os.O_APPEND, 0)
		check(err)
		_, err = fmt.Fprintf(f, "%-*s\n", size-1, fmt.Sprint(m, " ", i))
		check(errors.Join(err, f.Close()))
	}))
	raw, err := os.ReadFile(path(1))
	check(err)
	lines := map[string]bool{}
	for line := range strings.Lines(string(raw[size:])) {
		lines[line] = true
	}
	if len(lines) != n || len(raw) != size*(n+1) {
		log.Fatalf("%d lines in %d bytes are there of %d that were written", len(lines), len(raw), n)
	}
	return n
}

// move moves files from one directory to another, each mount its own.
func (b *bench) move(mounts int) int {
	each := *files / mounts
	b.fill("from", 0, false)
	for m := range mounts {
		for i := range each {
			put(filepath.Join(b.mounts[0], "from", fmt.Sprint("m", m, "-", i)))
		}
	}
	check(os.Mkdir(filepath.Join(b.mounts[0], "to"), 0o755))
	if mounts > 1 {
		look(filepath.Join(b.mounts[1], "from"), each*mounts)
	}
	n := sum(b.measure(mounts, each, func(m, i int) {
		name := fmt.Sprint("m", m, "-", i)
		check(os.Rename(filepath.Join(b.mounts[m], "from", name), filepath.Join(b.mounts[m], "to", name)))
	}))
	look(filepath.Join(b.mounts[1], "to"), n)
	return n
}

// count reads, raises, writes and syncs a counter under an fcntl lock.
func (b *bench) count(mounts int) int {
	path := func(m int) string { return filepath.Join(b.mounts[m], "count") }
	check(os.WriteFile(path(0), fmt.Appendf(nil, "%010d", 0), 0o644))
	n := sum(b.measure(mounts, *files, func(m, _ int) {
		f, err := os.OpenFile(path(m), os.O_RDWR, 0)
		check(err)
		lock := unix.Flock_t{Type: unix.F_WRLCK}
		check(unix.FcntlFlock(f.Fd(), unix.F_SETLKW, &lock))
		_, err = f.WriteAt(fmt.Appendf(nil, "%010d", number(f)+1), 0)
		check(errors.Join(err, f.Sync()))
		lock.Type = unix.F_UNLCK
		check(errors.Join(unix.FcntlFlock(f.Fd(), unix.F_SETLK, &lock), f.Close()))
	}))
	f, err := os.Open(path(1))
	check(err)
	if counted := number(f); counted != n {
		log.Fatalf("counted to %d in %d turns", counted, n)
	}
	check(f.Close())
	return n
}

func number(f *os.File) int {
	var p [10]byte
	_, err := f.ReadAt(p[:], 0)
	check(err)
	n, err := strconv.Atoi(string(p[:]))
	check(err)
	return n
}

// pages reads 8 KiB here and there in a file of 64 MiB that was read before; each so manieth is a
// write.
func (b *bench) pages(write int) int {
	const size, page = 64 << 20, 8 << 10
	path := filepath.Join(b.mounts[0], "table")
	check(os.WriteFile(path, make([]byte, size), 0o644))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(err)
	p := make([]byte, page)
	_, err = f.WriteAt(p, 0) // as in a database that has run for a while
	check(errors.Join(err, f.Sync()))
	_, err = f.ReadAt(make([]byte, size), 0)
	check(err)
	n := sum(b.measure(1, 1<<30, func(_, i int) {
		at := int64(i) * 7919 % (size / page) * page
		if write > 0 && i%write == 0 {
			_, err = f.WriteAt(p, at)
		} else {
			_, err = f.ReadAt(p, at)
		}
		check(err)
	}))
	check(f.Close())
	return n
}

// list walks over a tree that another machine has made, again and again, and counts files.
func (b *bench) list() int {
	const each = 1000
	dirs := max(*files/each, 1)
	for i := range dirs {
		b.fill(name("d", i), each, false)
	}
	n := sum(b.measure(1, 1<<30, func(_, i int) { look(filepath.Join(b.mounts[1], name("d", i%dirs)), each) }))
	return n * each
}

// daemonTime returns the processor time of the daemons so far.
func daemonTime() (all time.Duration) {
	for _, pid := range strings.Fields(*procs) {
		raw, err := os.ReadFile("/proc/" + pid + "/stat")
		check(err)
		f := strings.Fields(string(raw[strings.LastIndexByte(string(raw), ')')+1:]))
		for _, ticks := range f[11:13] {
			n, err := strconv.Atoi(ticks)
			check(err)
			all += time.Duration(n) * 10 * time.Millisecond
		}
	}
	return all
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
