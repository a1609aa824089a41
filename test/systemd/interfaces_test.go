// This benchmark times each interface that users call beside its peers, and prints one table. The
// sides take turns in each row, so a busy host slows all alike.

package systemd_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/human"
)

var (
	benchRows   = flag.String("interfaces", "", "TestSpeedOfInterfaces times only the interfaces that match")
	benchCounts = flag.String("files", "1000", "its numbers of small files, with commas")
	benchMiB    = flag.Int("mib", 64, "the size of its large file; 0: none")
	benchBeside = flag.String("beside", "", "a directory with the two programs of another version, for a further column")
)

const (
	smallSize   = 3000 // libnfs 4 cannot write more than 4 KiB in a call
	filesPerDir = 1000
	clients     = 8 // transfers at a time

	// setsInside is where each machine has the sets.
	setsInside = "/media"
)

// fileSet is a tree of files with random bytes.
type fileSet struct {
	name        string
	dir         string // that it lies in, on this machine
	count, size int
}

func (s fileSet) String() string {
	if s.isLarge() {
		return "a file of " + human.Size(int64(s.size))
	}
	return fmt.Sprint(s.count, " small files")
}

func (s fileSet) isLarge() bool { return s.size > smallSize }

// file returns a file's path, which begins with the set's name. Each kind of site serves fonts.
func (s fileSet) file(i int) string { return fmt.Sprintf("%s/%d/%d.woff2", s.name, i/filesPerDir, i) }

// dirs returns the directories, parents first.
func (s fileSet) dirs() []string {
	dirs := []string{s.name}
	for i := 0; i < s.count; i += filesPerDir {
		dirs = append(dirs, path.Dir(s.file(i)))
	}
	return dirs
}

// write makes the first files. No two files or editions have the same bytes.
func (s fileSet) write(edition, files int) error {
	for _, dir := range s.dirs() {
		if err := os.MkdirAll(filepath.Join(s.dir, dir), 0o755); err != nil {
			return err
		}
	}
	var seed [32]byte
	copy(seed[:], fmt.Sprint(s.name, " ", edition))
	random, content := rand.NewChaCha8(seed), make([]byte, s.size)
	for i := range files {
		random.Read(content)
		if err := os.WriteFile(filepath.Join(s.dir, s.file(i)), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func makeSets(t *testing.T, dir string) (sets []fileSet) {
	for text := range strings.SplitSeq(*benchCounts, ",") {
		count, err := strconv.Atoi(text)
		if err != nil || count < 1 {
			t.Fatalf("%q is no number of files", text)
		}
		sets = append(sets, fileSet{fmt.Sprint("small", count), dir, count, smallSize})
	}
	if *benchMiB > 0 {
		sets = append(sets, fileSet{"large", dir, 1, *benchMiB << 20})
	}
	for _, s := range sets {
		check(t, s.write(0, s.count))
	}
	return sets
}

// benchStep is a row's work on one side. It may build on the steps before it.
type benchStep struct {
	title     string
	onlySmall bool
	run       func(fileSet) (time.Duration, error)
}

func timed(title string, work func(fileSet) error) benchStep {
	return benchStep{title: title, run: func(s fileSet) (time.Duration, error) {
		began := time.Now()
		err := work(s)
		return time.Since(began), err
	}}
}

// after returns the step with a preparation, whose time does not count.
func (b benchStep) after(prepare func(fileSet) error) benchStep {
	run := b.run
	b.run = func(s fileSet) (time.Duration, error) {
		if err := prepare(s); err != nil {
			return 0, err
		}
		return run(s)
	}
	return b
}

// checkedBy returns the step with a check of its result, whose time does not count.
func (b benchStep) checkedBy(verify func(fileSet) error) benchStep {
	run := b.run
	b.run = func(s fileSet) (time.Duration, error) {
		took, err := run(s)
		if err != nil {
			return 0, err
		}
		return took, verify(s)
	}
	return b
}

func (b benchStep) forSmall() benchStep {
	b.onlySmall = true
	return b
}

// benchInterface starts its servers when it is its turn. All sides return the same steps.
type benchInterface struct {
	name  string
	ours  func(*benchMachine) []benchStep
	peers []benchPeer
}

type benchPeer struct {
	name  string
	syncs string // before it acknowledges an upload
	start func(*benchMachine) []benchStep
}

func TestSpeedOfInterfaces(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "bench-interfaces" {
		t.Skip("measures each interface: run make suite NAME=bench-interfaces")
	}
	var chosen []benchInterface
	for _, i := range benchInterfaces {
		if regexp.MustCompile("(?i)" + *benchRows).MatchString(i.name) {
			chosen = append(chosen, i)
		}
	}
	if len(chosen) == 0 {
		t.Fatalf("no interface matches %s", *benchRows)
	}
	source := t.TempDir()
	sets := makeSets(t, source)
	plain, colonies := bootBench(t, source)

	head := "| interface | work | peer | does it sync? | peer, s |"
	for _, c := range colonies {
		head += " " + c.title + ", s |"
	}
	fmt.Printf("\n%s\n|%s\n", head, strings.Repeat("---|", 5+len(colonies)))
	for _, i := range chosen {
		i.compare(t, plain, colonies, sets)
	}
	fmt.Printf("\n%s\n\n", benchProvenance(plain, colonies[0]))
}

func (i benchInterface) compare(t *testing.T, plain *benchMachine, colonies []*benchMachine, sets []fileSet) {
	var sides [][]benchStep
	for _, p := range i.peers {
		sides = append(sides, p.start(plain))
	}
	for _, c := range colonies {
		sides = append(sides, i.ours(c))
	}
	for _, set := range sets {
		for n, step := range sides[0] {
			if step.onlySmall && set.isLarge() {
				continue
			}
			work := fmt.Sprintf("%s: %s", set, step.title)
			times := make([]time.Duration, len(sides)) // 0 after a failure
			for column, side := range sides {
				run(t, "sync", "--file-system", set.dir) // no side pays for what another has left
				if took, err := side[n].run(set); err != nil {
					t.Errorf("%s, %s, side %d: %v", i.name, work, column+1, err)
				} else {
					times[column] = took
				}
			}
			for column, p := range i.peers {
				fmt.Printf("| %s | %s | %s | %s |%s\n", i.name, work, p.name, p.syncs, benchCells(times[column], times[len(i.peers):]))
			}
		}
	}
}

// benchCells has the factor against the peer in brackets.
func benchCells(peer time.Duration, ours []time.Duration) (cells string) {
	for column, took := range append([]time.Duration{peer}, ours...) {
		switch {
		case took == 0:
			cells += " failed |"
		case column == 0 || peer == 0:
			cells += fmt.Sprintf(" %.3f |", took.Seconds())
		default:
			cells += fmt.Sprintf(" %.3f (%.1f) |", took.Seconds(), took.Seconds()/peer.Seconds())
		}
	}
	return cells
}

func benchProvenance(plain, member *benchMachine) string {
	line := measuredOn(member.container)
	for _, p := range [][2]string{
		{"nfs-ganesha", "ganesha.nfsd -v"}, {"MinIO", "minio --version"}, {"rclone", "rclone version"},
		{"OpenSSH", "ssh -V"}, {"nginx", "nginx -v"}, {"rsync", "rsync --version"},
	} {
		line += ", " + p[0] + " " + mustFind(plain.t, `(\d{4}-\d\d-\d\d|\d+\.[\d.]*\d)`, plain.mustType(p[1]))
	}
	return line + "."
}
