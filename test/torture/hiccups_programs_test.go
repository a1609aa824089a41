package torture

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// copies is the workload of hiccups. None of its parts syncs. Its lines in the history have the
// part in Do, and begun or done in Value.
var copies = workload{name: "copies", needs: copyTools, prepare: prepareCopies, step: playPart, audit: auditCopies}

var copyTools = []string{"cp", "mv", "tar", "rsync"}

const (
	begun = 1 + iota
	done
)

const (
	spareMemory = 8 << 20         // what the eater leaves for the page cache
	copyEvery   = 3 * time.Second // at most, so that a long hiccup fills no disk
	notePrefix  = "hiccup-note-"  // of the files of writeNote
)

// sourceDir has the tree that the tools copy.
func sourceDir(work string) string { return filepath.Join(work, "source") }

// acceptedDir has a copy of each byte that the colony accepted from writeNote.
func (p *program) acceptedDir() string {
	return filepath.Join(p.Work, fmt.Sprint("accepted-", p.Round))
}

func (p *program) roundDir() string { return p.path(p.key(p.Round)) }

// randomBytes favours short lengths.
func randomBytes(chance *rand.Rand, bits int) []byte {
	return fillRandomly(chance, make([]byte, chance.IntN(2<<chance.IntN(bits))))
}

func fillRandomly(chance *rand.Rand, data []byte) []byte {
	for i := range data {
		data[i] = byte(chance.Uint32())
	}
	return data
}

// makeSource makes a tree, and an archive of it. No name occurs twice, so an error names one file.
func makeSource(root string, chance *rand.Rand) error {
	const dirs, filesInEach, largeBytes = 8, 25, 5 << 20
	old := time.Now().Add(-time.Hour)
	parents := []string{root}
	var errs []error
	for d := range dirs {
		dir := filepath.Join(pick(chance, parents), fmt.Sprint("dir", d))
		parents = append(parents, dir)
		errs = append(errs, os.MkdirAll(dir, 0o755))
		for f := range filesInEach {
			path := fmt.Sprintf("%s/file%d.%d", dir, d, f)
			errs = append(errs, os.WriteFile(path, randomBytes(chance, 18), pick(chance, []fs.FileMode{0o600, 0o644, 0o755})))
			errs = append(errs, os.Chtimes(path, old, old))
		}
		errs = append(errs, os.Symlink(fmt.Sprintf("file%d.0", d), fmt.Sprint(dir, "/link", d)))
		errs = append(errs, os.Link(fmt.Sprintf("%s/file%d.1", dir, d), fmt.Sprint(dir, "/twin", d)))
	}
	large := fillRandomly(chance, make([]byte, largeBytes))
	errs = append(errs, os.WriteFile(filepath.Join(pick(chance, parents), "large"), large, 0o644))
	errs = append(errs, localcluster.Run("tar", "cf", root+".tar", "-C", root, "."))
	return errors.Join(errs...)
}

func prepareCopies(p *program) error { return writeSynced(p.path(p.key("lock")), nil) }

func playPart(p *program) {
	switch p.Part {
	case "scribe":
		p.scribble()
	case "neighbour":
		p.intrude()
	case "uploader":
		p.upload()
		os.Exit(0)
	case "reader":
		p.browse()
	case "lock":
		p.holdLock()
	case "eater":
		panic(p.Memory.Eat(spareMemory))
	case "move-once":
		p.Part = "mv"
		orPanic(os.Mkdir(p.roundDir(), 0o755))
		p.copyTree()
		os.Exit(0)
	default:
		next := time.Now().Add(copyEvery)
		p.copyTree()
		for time.Now().Before(next) && !p.stopped() {
			time.Sleep(tick)
		}
	}
}

// orPanic is for the steps of a program that no hiccup can touch.
func orPanic(err error) {
	if err != nil {
		panic(err)
	}
}

// report records a step of the program's part.
func (p *program) report(step int64, key string, err error) {
	o := op{Do: p.Part, Key: key, Value: step, Begin: now(), End: now()}
	if err != nil {
		o.Err = err.Error()
	}
	p.record(o)
}

// runTool returns an error with all that the program complained of.
func runTool(line ...string) error {
	var complaints strings.Builder
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	cmd.Stderr = &complaints
	if err := cmd.Run(); err != nil || complaints.Len() > 0 {
		return fmt.Errorf("%s: %s\n%s", line[0], cmd.ProcessState, &complaints)
	}
	return nil
}

// copyTree runs the part's tool once.
func (p *program) copyTree() {
	name := fmt.Sprint(p.Part, "-", p.steps)
	from, to := sourceDir(p.Work), filepath.Join(p.roundDir(), name)
	var line []string
	switch p.Part {
	case "cp":
		line = []string{"cp", "-r", from, to}
	case "mv":
		spare := fmt.Sprint(from, "-", unique())
		orPanic(runTool("cp", "-a", from, spare))
		line = []string{"mv", spare, to}
	case "tar":
		line = []string{"sh", "-c", `mkdir "$1" && tar xf "$0" -C "$1"`, from + ".tar", to}
	case "rsync":
		line = []string{"rsync", "-a", from + "/", to}
	}
	var watcher sync.WaitGroup
	running, ended := context.WithCancel(context.Background())
	watcher.Go(func() {
		for running.Err() == nil && !exists(to) {
			time.Sleep(10 * time.Millisecond)
		}
		p.report(begun, name, nil)
	})
	p.report(done, name, runTool(line...))
	ended()
	watcher.Wait()
}

// scribble writes slowly, so that a hiccup meets an open file. Unlike the tools, it knows exactly
// which calls succeeded.
func (p *program) scribble() {
	const dir = "notes"
	pieces := 1 + p.chance.IntN(40)
	if p.steps == 0 {
		orPanic(os.MkdirAll(filepath.Join(p.roundDir(), dir), 0o755))
		pieces = 1 // the round waits for it
	}
	p.report(done, dir, p.writeNote(dir, pieces, p.smallPiece))
	p.rest(tick)
}

// intrude makes a file in each directory that this machine sees.
func (p *program) intrude() {
	fs.WalkDir(os.DirFS(p.roundDir()), ".", func(dir string, entry fs.DirEntry, err error) error {
		switch {
		case p.stopped():
			return fs.SkipAll
		case dir == "." && errors.Is(err, fs.ErrNotExist): // it may be late
		case err != nil:
			p.report(done, dir, err)
		case entry.IsDir():
			p.report(done, dir, p.writeNote(dir, 1, p.smallPiece))
		}
		return nil
	})
	p.rest(time.Second)
}

// upload writes one large file.
func (p *program) upload() {
	const pieces, pieceBytes = 16, 1 << 20
	next := func() []byte { return fillRandomly(p.chance, make([]byte, pieceBytes)) }
	p.report(done, ".", p.writeNote(".", pieces, next))
}

func (p *program) smallPiece() []byte { return randomBytes(p.chance, 16) }

// writeNote writes a new file, and repeats on the host what the colony has accepted.
func (p *program) writeNote(dir string, pieces int, next func() []byte) error {
	name := fmt.Sprint(notePrefix, p.Machine, "-", unique())
	f, err := os.Create(filepath.Join(p.roundDir(), dir, name))
	if err != nil {
		return err
	}
	var accepted []byte
	for ; pieces > 0 && err == nil; pieces-- {
		var n int
		piece := next()
		n, err = f.Write(piece)
		accepted = append(accepted, piece[:n]...)
		p.rest(tick / 2)
	}
	orPanic(os.MkdirAll(filepath.Join(p.acceptedDir(), dir), 0o755))
	orPanic(os.WriteFile(filepath.Join(p.acceptedDir(), dir, name), accepted, 0o666))
	return errors.Join(err, f.Close())
}

// renamedAway matches a reader's complaint about a temporary file of rsync.
var renamedAway = regexp.MustCompile(`(?m)^.*/rsync-\d+/(.*/)?\.[^/\n]*: No such file or directory\n`)

// browse reads what the round has written so far.
func (p *program) browse() {
	defer p.rest(time.Second)
	dir := p.roundDir()
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // it may be late
		return
	}
	lines := [][]string{{"du", "-s", dir}, {"ls", "-lR", dir}, {"find", dir, "-type", "f", "-exec", "cat", "{}", "+"}}
	line := lines[(p.Round+p.steps)%len(lines)]
	err := runTool(line...)
	if err != nil {
		_, complaints, _ := strings.Cut(err.Error(), "\n")
		if complaints != "" && renamedAway.ReplaceAllString(complaints, "") == "" {
			err = nil
		}
	}
	p.report(done, line[0], err)
}

// holdLock keeps the lock to the round's end, and writes nothing under it.
func (p *program) holdLock() {
	f, err := os.Open(p.path(p.key("lock")))
	if err == nil {
		defer f.Close()
		err = lock(f, "flock", true)
	}
	p.report(done, "", err)
	for !p.stopped() {
		time.Sleep(tick)
	}
}
