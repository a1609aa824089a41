// This file has a deployed program of TestDeploys and its visitor. Only what the visitor gets
// decides which release is live.

package systemd_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// deployPatience is how long a request may wait for a release; it measures nothing.
const deployPatience = 3 * time.Minute

var releaseMark = regexp.MustCompile(`mark-(\d+)-end`)

type deployed struct {
	program
	*visitor
	dir, registry string

	written int          // the mark of the directory
	live    int          // the mark that should be served
	seen    atomic.Int64 // the mark that was served last
	turns   atomic.Int64 // how often that has changed
	writes  atomic.Int64
}

func (d *deploys) unpack(p program) *deployed {
	a := &deployed{program: p, visitor: newVisitor(d.world, ""), dir: filepath.Join(filepath.Dir(d.config), p.name), registry: d.registry}
	a.patience = deployPatience
	a.chores = []*chore{{name: p.name + ": a page", do: a.read}}
	if p.write != nil {
		write := func(int) error { return p.write(a, int(a.writes.Add(1))) }
		a.chores = append(a.chores, &chore{name: p.name + ": a write", do: write})
	}
	if p.base != "" {
		run(d.t, "cp", "-a", filepath.Join(*deploysFetched, p.base), a.dir)
	}
	a.edit(nil)
	return a
}

func (a *deployed) url(path string) string { return "https://" + a.site + "/" + path }

func mark(number int) string { return fmt.Sprint("mark-", number, "-end") }

// edit gives the directory the next mark, and these files in the place of the usual ones.
func (a *deployed) edit(instead map[string]string) {
	a.written++
	files := maps.Clone(a.files)
	maps.Copy(files, instead)
	for i := range a.bulk {
		files[bulkFile(i)] = fmt.Sprintln(twoMarks, i)
	}
	words := []string{"MARK", mark(a.written), "REGISTRY", a.registry}
	if a.written > 1 {
		words = append(words, oldGitea, newGitea)
	}
	filling := strings.NewReplacer(words...)
	for name, text := range files {
		a.save(name, filling.Replace(text))
	}
}

func bulkFile(i int) string { return fmt.Sprintf("bulk/%d/%d.txt", i/100, i) }

func (a *deployed) save(name, text string) {
	mode := fs.FileMode(0o644)
	if strings.HasPrefix(text, "#!") {
		mode = 0o755
	}
	file := filepath.Join(a.dir, name)
	check(a.t, os.MkdirAll(filepath.Dir(file), 0o755))
	check(a.t, os.WriteFile(file, []byte(text), mode))
}

// read notes a page's release. A static site has one file for each answer, so there half a release
// shows as a return to the old one.
func (a *deployed) read(n int) error {
	page := a.page
	if a.write == nil && n%2 == 1 {
		page = bulkFile(n * 97 % a.bulk)
	}
	text, err := a.browser().ask("GET", a.url(page), "", "mark-")
	if err != nil {
		return err
	}
	found := releaseMark.FindAllStringSubmatch(text, -1)
	if len(found) < 2 || slices.ContainsFunc(found, func(f []string) bool { return f[1] != found[0][1] }) {
		a.t.Errorf("%s serves a mix of releases: %q", a.name, found)
		return nil
	}
	number, err := strconv.ParseInt(found[0][1], 10, 64)
	if a.seen.Swap(number) != number {
		a.turns.Add(1)
	}
	return err
}

// visitDuring returns when the visitor has been served before and after the action.
func (a *deployed) visitDuring(action func()) {
	a.t.Helper()
	a.arrive()
	action()
	a.leave()
}

func (a *deployed) arrive() {
	a.t.Helper()
	for _, c := range a.chores {
		c.successes, c.failures = nil, nil
	}
	a.begin()
	a.awaitSuccesses()
	a.turns.Store(0)
}

func (a *deployed) leave() {
	a.t.Helper()
	a.awaitSuccesses()
	a.end()
	for _, c := range a.chores {
		a.t.Logf("%s: %d done, %d failed, at most %.1f s between two", c.name, len(c.successes), len(c.failures), c.longestGap().Seconds())
	}
}

// expectSmooth judges the last visit: these chores have never failed, and no release came back.
func (a *deployed) expectSmooth(chores []*chore) {
	a.t.Helper()
	for _, c := range chores {
		if len(c.failures) > 0 {
			a.t.Errorf("%s has failed %d times, first with: %v", c.name, len(c.failures), c.failures[0].err)
		}
	}
	if a.turns.Load() > 1 {
		a.t.Errorf("%s has changed its release %d times", a.name, a.turns.Load())
	}
}

// expectLive checks the release, and all that was ever confirmed.
func (a *deployed) expectLive(number int) {
	a.t.Helper()
	a.live = number
	if a.seen.Load() != int64(number) {
		a.t.Errorf("%s serves %s instead of %s", a.name, mark(int(a.seen.Load())), mark(number))
	}
	for address, err := range a.lacking(a.kept) {
		a.t.Errorf("%s was confirmed, and is lost: %.200v", address, err)
		delete(a.kept, address) // one report is enough
	}
}

func (a *deployed) lacking(confirmed map[string]string) map[string]error {
	lost := map[string]error{}
	for address, text := range confirmed {
		_, err := a.browser().ask("GET", address, "", text)
		if err != nil {
			lost[address] = err
		}
	}
	return lost
}
