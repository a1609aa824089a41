package inotify

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// patience bounds each wait. The simulated tests of filesystem/fuse/inotify check the second.
const patience = time.Minute

// pair is a directory as two machines see it. Programs watch it here.
type pair struct {
	*testing.T
	c           *localcluster.Colony
	watcher     *localcluster.Machine
	here, there string
	marks       int
}

func TestInotify(t *testing.T) {
	if _, err := exec.LookPath("inotifywait"); err != nil || testing.Short() {
		t.Skip("needs inotifywait (apt-get install inotify-tools); make suite NAME=mounts runs it")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 2})
	type test struct {
		name string
		run  func(*pair)
	}
	tests := []test{
		{"inotifywait", withInotifywait}, {"recursive", recursive}, {"tail", withTail}, {"fsnotify", withFsnotify},
		{"local changes", localChanges}, {"kernel caches", kernelCaches}, {"nested mounts", nestedMounts},
		{"trees as on a local disk", trees}, {"the manual's inbox", inbox}, {"mounts of others", mountsOfOthers},
		{"the manual's run", manualsRun}, {"a helper outlives its daemon", helperOutlives},
	}
	if os.Getenv("HONEYANT_INOTIFY_LONG") != "" { // make suite NAME=fuse
		tests = append(tests, test{"too many files", tooMany}, test{"a helper hangs", helperHangs}, test{"crashes and umount in a flood", flood}, test{"switched off", switchedOff})
	}
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			former := c.T
			defer func() { c.T = former }()
			c.T = t
			dir := fmt.Sprint("d", i)
			p := &pair{T: t, c: c, watcher: c.Machines[1], here: filepath.Join(c.Machines[1].Mount, dir), there: filepath.Join(c.Machines[0].Mount, dir)}
			p.must(os.Mkdir(p.there, 0o755))
			test.run(p)
		})
	}
}

func (p *pair) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pair) sh(dir, script string) string {
	p.Helper()
	out, err := exec.Command("sh", "-ec", `cd "$0"; `+script, dir).CombinedOutput()
	if err != nil {
		p.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// output is what a program has printed.
type output struct {
	p    *pair
	path string
	pid  int
	read int // lines
}

// run starts a program on the watching machine, until the test ends.
func (p *pair) run(name string, args ...string) *output {
	o := &output{p: p, path: filepath.Join(p.TempDir(), "out")}
	program := p.watcher.Spawn(p.watcher.Command(p.Context(), name, args...), o.path)
	o.pid = program.Pid()
	p.Cleanup(func() { program.Exited(patience) })
	return o
}

func (o *output) lines() []string {
	raw, _ := os.ReadFile(o.path) // Spawn has made it
	all := strings.Split(string(raw), "\n")
	return all[o.read : len(all)-1]
}

func (o *output) until(what string, ready func() bool) {
	o.p.Helper()
	for began := time.Now(); !ready(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > patience {
			lines := o.lines()
			o.p.Fatalf("no %s after %q", what, lines[max(0, len(lines)-30):])
		}
	}
}

// await waits for lines in this order, and returns all lines up to the last one.
func (o *output) await(want ...string) (got []string) {
	o.p.Helper()
	for _, line := range want {
		o.until(line, func() bool { return slices.Contains(o.lines(), line) })
		lines := o.lines()
		n := slices.Index(lines, line) + 1
		got, o.read = append(got, lines[:n]...), o.read+n
	}
	return got
}

const changes = "create,delete,move,modify,attrib,close_write,delete_self"

// inotifywait returns when the daemon has found the watch on the pair's directory.
func (p *pair) inotifywait(args ...string) *output {
	p.Helper()
	o := p.run("inotifywait", append([]string{"-m", "-e", changes, "--format", "%e %f", p.here}, args...)...)
	o.await("Watches established.")
	o.settle()
	return o
}

// settle returns the events up to a further change elsewhere.
func (o *output) settle() []string {
	o.p.Helper()
	o.p.marks++
	mark := fmt.Sprint("mark", o.p.marks)
	o.p.must(os.WriteFile(filepath.Join(o.p.there, mark), nil, 0o644))
	return slices.DeleteFunc(o.await("CLOSE_WRITE,CLOSE "+mark), func(line string) bool { return strings.HasSuffix(line, mark) })
}

func withInotifywait(p *pair) {
	o := p.inotifywait()
	for _, step := range [][]string{
		{"echo x >a", "CREATE a", "MODIFY a", "CLOSE_WRITE,CLOSE a"},
		{"chmod 700 a", "ATTRIB a"},
		{"echo y >>a", "MODIFY a", "CLOSE_WRITE,CLOSE a"},
		{"mv a 'b\xff'", "MOVED_FROM a", "MOVED_TO b\xff"},
		{"mkdir d; ln -s nowhere l", "CREATE,ISDIR d", "CREATE l"},
		{"mv d e", "MOVED_FROM,ISDIR d", "MOVED_TO,ISDIR e"},
		{"rmdir e", "DELETE,ISDIR e"},
		{"rm b*", "DELETE b\xff"},
	} {
		p.sh(p.there, step[0])
		began := time.Now()
		o.await(step[1:]...)
		p.Logf("%q: %v", step[0], time.Since(began).Round(time.Millisecond))
		if here, there := p.sh(p.here, "ls -Ail; test ! -e e || ls e"), p.sh(p.there, "ls -Ail"); here != there {
			p.Fatalf("after %s, one machine has\n%s\nand the other\n%s", step[0], here, there)
		}
	}
	p.sh(p.there, `cd ..; rm -r "$0"`)
	o.await("DELETE_SELF ")
}

// The files come before the daemon can have found the watch on their directory.
func recursive(p *pair) {
	o := p.inotifywait("-r")
	p.sh(p.there, "mkdir sub")
	o.until("new watch", func() bool {
		return p.sh("/", fmt.Sprintf("cat /proc/%d/fdinfo/* 2>/dev/null | grep -c '^inotify'", o.pid)) == "2"
	})
	p.sh(p.there, "echo x >sub/f")
	o.await("CREATE f", "MODIFY f", "CLOSE_WRITE,CLOSE f")
}

func withTail(p *pair) {
	p.sh(p.there, "echo one >log")
	o := p.run("tail", "-F", "-s", "0.1", filepath.Join(p.here, "log"))
	p.inotifywait() // tail polls on FUSE, and must bear the echoes all the same
	o.await("one")
	p.sh(p.there, "echo two >>log")
	o.await("two")
	p.sh(p.there, "mv log log.1; echo three >log")
	o.await("three")
	p.sh(p.there, "echo four >new; mv new log")
	o.await("four")
}

func withFsnotify(p *pair) {
	p.sh(p.there, "mkdir dir alone; echo x >alone/f; echo x >alone/open")
	open, err := os.Open(filepath.Join(p.here, "alone/open"))
	p.must(err)
	defer open.Close()
	w, err := fsnotify.NewWatcher()
	p.must(err)
	defer w.Close()
	for _, name := range []string{"dir", "alone/f", "alone/open"} {
		p.must(w.Add(filepath.Join(p.here, name)))
	}
	for _, step := range []struct {
		script, name string
		op           fsnotify.Op
	}{
		{"echo y >>alone/f; echo y >>alone/open", "alone/f", fsnotify.Write},
		{"echo x >dir/a", "dir/a", fsnotify.Create},
		{"mv dir/a dir/b", "dir/a", fsnotify.Rename},
		{"echo y >new; mv new dir/b", "dir/b", fsnotify.Write},
		{"rm dir/b", "dir/b", fsnotify.Remove},
		{"rm alone/f", "alone/f", fsnotify.Remove},
		{"rm alone/open", "alone/open", fsnotify.Chmod},
	} {
		p.sh(p.there, step.script)
		for heard := false; !heard; {
			select {
			case e := <-w.Events:
				heard = e.Name == filepath.Join(p.here, step.name) && e.Has(step.op)
			case <-time.After(patience):
				p.Fatalf("%s: no %v", step.script, step.op)
			}
		}
	}
	text := make([]byte, 9)
	if n, _ := open.Read(text); string(text[:n]) != "x\ny\n" {
		p.Errorf("the deleted file has %q", text[:n])
	}
}

func localChanges(p *pair) {
	const script = "echo x >a; echo y >>a; chmod 600 a; mv a b; ln b c; mkdir d; rm b; touch c; truncate -s 1 c"
	disk := p.TempDir()
	plain := p.run("inotifywait", "-m", "-e", changes, "--format", "%e %f", disk)
	plain.await("Watches established.")
	p.sh(disk, script+"; mkdir end")
	want := plain.await("CREATE,ISDIR end")

	o := p.inotifywait()
	p.sh(p.here, script+"; mkdir end")
	got := o.await("CREATE,ISDIR end")
	p.sh(p.there, "ls -l; cat c") // recalls the leases
	if more := o.settle(); len(more) > 0 || !slices.Equal(slices.Compact(got), slices.Compact(want)) {
		p.Errorf("heard %q and then %q, but on a local disk %q", got, more, want)
	}
}

// churn changes the directory on the other machine until stop is called. stop returns the names
// that must be left, and their contents.
func (p *pair) churn() (stop func() map[string]string) {
	var over atomic.Bool
	files, done := map[string]string{}, make(chan error, 1)
	go func() {
		var err error
		for i := 0; err == nil && !over.Load(); i++ {
			name, other := fmt.Sprint("f", i%53), fmt.Sprint("f", i*7%53)
			path := filepath.Join(p.there, name)
			switch text, exists := files[name]; {
			case !exists || i%3 == 0:
				files[name] = fmt.Sprint(i)
				err = os.WriteFile(path, []byte(files[name]), 0o644)
			case i%3 == 1:
				delete(files, name)
				err = os.Remove(path)
			default:
				delete(files, name)
				files[other] = text
				err = os.Rename(path, filepath.Join(p.there, other))
			}
			time.Sleep(time.Millisecond)
		}
		done <- err
	}()
	p.Cleanup(func() { over.Store(true) })
	return func() map[string]string {
		over.Store(true)
		p.must(<-done)
		return files
	}
}
