package inotify

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/test/internal/shown"
)

// watchdog prints moves and closes as Python's library reports them.
const watchdog = `
from watchdog.observers import Observer
class Printer:
    def dispatch(self, e):
        if e.event_type == "moved": print("moved", e.src_path, e.dest_path, flush=True)
        if e.event_type == "closed": print("CLOSE_WRITE,CLOSE", e.src_path, flush=True)
o = Observer()
o.schedule(Printer(), ".", recursive=True)
o.start()
print("Watches established.", flush=True)
o.join()
`

// recursiveWatchers watch the tree at dir, and print paths that begin with a dot.
func (p *pair) recursiveWatchers(dir string) []*output {
	return []*output{
		p.run("env", "-C", dir, "inotifywait", "-mr", "-e", "create,delete,move,close_write", "--format", "%e %w%f", "."),
		p.run("env", "-C", dir, "/usr/bin/python3", "-c", watchdog),
	}
}

// upToMark returns each watcher's lines, sorted, up to a further change in dir.
func (p *pair) upToMark(dir string, watchers []*output) (lines [][]string) {
	p.Helper()
	p.marks++
	mark := fmt.Sprint("./marks/", p.marks)
	p.must(os.WriteFile(filepath.Join(dir, mark), nil, 0o644))
	for _, o := range watchers {
		got := slices.DeleteFunc(o.await("CLOSE_WRITE,CLOSE "+mark), func(line string) bool { return strings.HasSuffix(line, mark) })
		lines = append(lines, slices.Sorted(slices.Values(got)))
	}
	return lines
}

func (o *output) awaitAll(want ...string) {
	o.p.Helper()
	o.until(fmt.Sprintf("%q", want), func() bool {
		lines := o.lines()
		return !slices.ContainsFunc(want, func(line string) bool { return !slices.Contains(lines, line) })
	})
}

// The same commands run in a local directory and on the other machine.
func trees(p *pair) {
	if exec.Command("/usr/bin/python3", "-c", "import watchdog").Run() != nil {
		p.Skip("needs watchdog (apt-get install python3-watchdog)")
	}
	disk := p.TempDir()
	for _, dir := range []string{disk, p.there} {
		p.sh(dir, "mkdir -p in/marks in/a/sub/deep in/b in/c out/album/day; echo x >in/a/f")
	}
	disk, there := filepath.Join(disk, "in"), filepath.Join(p.there, "in")
	local, remote := p.recursiveWatchers(disk), p.recursiveWatchers(filepath.Join(p.here, "in"))
	for _, o := range slices.Concat(local, remote) {
		o.await("Watches established.")
	}
	p.upToMark(there, remote) // changes just before a watch may be reported
	p.upToMark(there, remote)
	for _, step := range []string{
		"mv a/sub b/moved; mv a/f b/g",
		"mv b renamed",
		"echo x >renamed/moved/deep/1; mv ../out/album a",
		"echo x >a/album/day/2; mv c ../out; mkdir made",
		"mv a/album made",
		"echo x >made/album/day/3",
	} {
		p.sh(disk, step)
		want := p.upToMark(disk, local)
		p.sh(there, step)
		began := time.Now()
		for i, o := range remote {
			o.awaitAll(want[i]...)
		}
		p.Logf("%q: %v", step, time.Since(began).Round(time.Millisecond))
		if got := p.upToMark(there, remote); !slices.EqualFunc(got, want, slices.Equal) {
			p.Fatalf("%s: heard %q, but on a local disk %q", step, got, want)
		}
	}
	// On a local disk the copy races with the watcher.
	p.sh(there, "cp -a made copy")
	remote[0].awaitAll("CLOSE_WRITE,CLOSE ./copy/album/day/2", "CLOSE_WRITE,CLOSE ./copy/album/day/3")
}

const manualsInbox = "/srv/colony/inbox"

// manual returns the page on inotify, and its script for the pair's directory.
func (p *pair) manual() (text, script string) {
	page, err := os.ReadFile("../../doc/guides/inotify.md")
	if os.IsNotExist(err) { // make suite NAME=inotify-kernel
		page, err = os.ReadFile("doc/guides/inotify.md")
	}
	p.must(err)
	_, script, _ = strings.Cut(string(page), "```sh\n")
	script, _, _ = strings.Cut(script, "```")
	return string(page), strings.ReplaceAll(script, manualsInbox, p.here)
}

// manualsRun types the page's commands. Those that show output are repeated until it has come.
func manualsRun(p *pair) {
	page, script := p.manual()
	home, runs := p.TempDir(), shown.Runs(page)
	p.must(os.WriteFile(filepath.Join(home, "watch-inbox"), []byte(script), 0o644))
	if len(runs) == 0 {
		p.Fatal("the page shows no run")
	}
	for _, r := range runs {
		if r.Machine != 1 {
			p.sh(home, strings.ReplaceAll(r.Command, manualsInbox, p.there))
			continue
		}
		if strings.HasSuffix(r.Command, "&") {
			o := p.run("sh", "-c", `cd "$0"; `+r.Command+" wait", home)
			defer unix.Kill(-o.pid, unix.SIGKILL) // its pipeline
			continue
		}
		for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			printed := strings.ReplaceAll(p.sh(home, r.Command+" || true"), p.here, manualsInbox)
			piece := r.Missing(printed)
			if piece == "" {
				break
			}
			if time.Since(began) > patience {
				p.Fatalf("%s does not print %q, but:\n%s", r.Command, piece, printed)
			}
		}
	}
}

func inbox(p *pair) {
	_, script := p.manual()
	p.sh(p.there, `mkdir -p "$0.new/album"`)
	f, err := os.Create(filepath.Join(p.there, "slow.part"))
	p.must(err)
	defer f.Close()
	self := p.run("inotifywait", "-m", "-e", "move_self", "--format", "%e", filepath.Join(p.here, "slow.part"))
	third := p.run("inotifywait", "-m", "-e", "close_write", "--format", "%f", filepath.Join(p.c.Machines[2].Mount, filepath.Base(p.here)))
	o := p.run("sh", "-c", script)
	defer unix.Kill(-o.pid, unix.SIGKILL) // its pipeline
	for _, watcher := range []*output{self, third, o} {
		watcher.await("Watches established.")
	}
	all := p.inotifywait()
	complete := func(name string) string { return "complete: " + filepath.Join(p.here, name) }
	first := fmt.Sprint("mark", p.marks)
	o.await(complete(first))
	third.await(first)

	// The daemon sees the end of the upload and its rename at once.
	resume := p.holdHelper(all, "mkdir made")
	_, err = f.WriteString("text")
	p.must(errors.Join(err, f.Close()))
	third.await("slow.part")
	p.sh(p.there, "mv slow.part slow.pdf")
	resume()
	all.await("MODIFY slow.part", "CLOSE_WRITE,CLOSE slow.part", "MOVED_FROM slow.part", "MOVED_TO slow.pdf")
	self.await("MOVE_SELF")
	p.sh(p.here, "test ! -e slow.part; grep -q text slow.pdf")

	p.sh(p.there, `echo x >.tmp; mv .tmp quick.pdf; echo x >plain.pdf; mv "$0.new/album" .`)
	want := []string{complete("album"), complete("plain.pdf"), complete("quick.pdf"), complete("slow.pdf")}
	o.awaitAll(want...)
	all.settle()
	last := complete(fmt.Sprint("mark", p.marks))
	if got := o.await(last); !slices.Equal(slices.Sorted(slices.Values(got[:len(got)-1])), want) {
		p.Errorf("the script says %q", got)
	}
}

func mountsOfOthers(p *pair) {
	p.sh(p.there, "mkdir -p home/app/data")
	p.must(unix.Mount("nested", filepath.Join(p.here, "home/app/data"), "tmpfs", 0, ""))
	defer unix.Unmount(filepath.Join(p.here, "home/app/data"), unix.MNT_DETACH)
	p.sh(p.here, "touch home/app/data/inside")
	o := p.inotifywait()
	p.sh(p.there, "mkdir app; touch data")
	o.awaitAll("CREATE,ISDIR app", "CREATE data")
	p.sh(p.there, "rmdir app; rm data")
	o.awaitAll("DELETE,ISDIR app", "DELETE data")
	p.sh(p.here, "test -e home/app/data/inside")

	defer unix.Unmount(filepath.Join(p.here, "moved/app/data"), unix.MNT_DETACH)
	p.sh(p.there, "mv home moved")
	o.await("MOVED_FROM,ISDIR home", "MOVED_TO,ISDIR moved")
	p.sh(p.here, "test ! -e home; test -e moved/app/data/inside")
}

func tooMany(p *pair) {
	p.sh(p.there, "mkdir large; cd large; seq 8200 | xargs touch")
	large := filepath.Join(p.here, "large")
	o := p.inotifywait()
	p.run("inotifywait", "-m", large)
	o.until("finding", func() bool { return strings.Contains(p.watcher.OK("status").Out, large) })
	o.settle()
}
