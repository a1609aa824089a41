package fuse_test

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
)

const siteFiles, siteUser = 600, 70001

func sitePage(i int) string { return fmt.Sprintf("site/part%d/%d.html", i%6, i) }

// packageFile lies as deep as the files of a node_modules, with as few neighbours.
func packageFile(i int) string {
	return fmt.Sprintf("node_modules/p%d/dist/lib/part%d/%d.js", i/30, i/6%5, i)
}

// deployer takes the steps of a deploy on a mount, each as the process that takes it in a colony.
// The command runs on the machine that serves the files, and the install on the other one.
type deployer struct {
	*testing.T
	d        *daemon
	page     func(i int) string
	contents map[string][]byte
	unsent   []manifest.Entry
}

func (p *deployer) ok(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *deployer) open(machine int) *release.Tree {
	tree, err := release.Open(p.d.paths[machine], "docs", siteUser)
	p.ok(err)
	p.Cleanup(func() { p.ok(tree.Close()) })
	return tree
}

// add returns the entry of a content, which the next put stores.
func (p *deployer) add(name string, text []byte) manifest.Entry {
	sum, size, err := manifest.Digest(bytes.NewReader(text))
	p.ok(err)
	e := manifest.Entry{Path: name, Mode: 0o644, Size: size, Sum: sum}
	if p.contents[sum] == nil {
		p.contents[sum], p.unsent = text, append(p.unsent, e)
	}
	return e
}

func (p *deployer) put(store release.Store) {
	open := func(e manifest.Entry) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(p.contents[e.Sum])), nil
	}
	p.ok(store.PutAll(p.unsent, open, true))
	p.unsent = nil
}

// prepare is the command until the requests wait. The first pages are those of the edition.
func (p *deployer) prepare(command *release.Tree, edition, pages int) (sum string) {
	m, dirs := &manifest.Manifest{}, map[string]bool{".": true}
	for i := range siteFiles {
		for dir := path.Dir(p.page(i)); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
			m.Entries = append(m.Entries, manifest.Entry{Path: dir, Mode: 0o755})
		}
		of := edition
		if i >= pages {
			of--
		}
		m.Entries = append(m.Entries, p.add(p.page(i), fmt.Appendf(nil, "page %d of edition %d", i, of)))
	}
	manifest.SortEntries(m.Entries)
	p.put(command.Store)
	_, err := command.Preview(m)
	p.ok(err)
	text, sum := m.Encode()
	p.add("", text)
	p.put(command.Store)
	needed, err := command.NeedsPreparation(sum)
	p.ok(err)
	if needed && edition > 1 {
		p.ok(command.Prepare(p.Context(), sum))
	}
	return sum
}

// cost is that of a deploy: all requests to the mount, those of the install, and the install's
// calls to the leader.
type cost struct{ all, waiting, calls int }

// count returns the requests of a step, and its calls to the leader.
func (p *deployer) count(step string, work func()) (requests map[string]int, sum, calls int) {
	time.Sleep(600 * time.Millisecond) // the kernel forgets the names
	asked := func() (n int) {
		_, err := fmt.Sscan(p.d.ask("local"), new(int), &n)
		p.ok(err)
		return n
	}
	before := asked()
	requests = p.d.requests(work)
	calls = asked() - before
	p.Log(step, requests, calls)
	for _, some := range requests {
		sum += some
	}
	return requests, sum, calls
}

// visit reads a page in each directory.
func (p *deployer) visit(edition, pages int) {
	seen := map[string]bool{}
	for i := range pages {
		if seen[path.Dir(p.page(i))] {
			continue
		}
		seen[path.Dir(p.page(i))] = true
		text, err := os.ReadFile(path.Join(p.d.paths[0], spec.AppDir("docs"), p.page(i)))
		if string(text) != fmt.Sprintf("page %d of edition %d", i, edition) {
			p.Errorf("%s has %q in edition %d: %v", p.page(i), text, edition, err)
		}
	}
}

func (p *deployer) deploy(edition, pages int) cost {
	command := p.open(0)
	var sum string
	_, before, _ := p.count("before", func() { sum = p.prepare(command, edition, pages) })
	requests, waiting, calls := p.count("install", func() {
		kept, err := p.open(1).Install(p.Context(), sum)
		if p.ok(err); len(kept) > 0 {
			p.Errorf("kept: %q", kept)
		}
	})
	if opened := requests["OPEN"]; edition > 1 && opened > siteFiles/10 {
		p.Errorf("%d files are opened while visitors wait", opened)
	}
	p.visit(edition, pages)
	return cost{before + waiting, waiting, calls}
}

// deployThrice deploys new files, changes them all, and then changes one. Each has its limit.
func deployThrice(t *testing.T, page func(int) string, limits [3]cost) *deployer {
	p := &deployer{T: t, d: serve(t, 2), page: page, contents: map[string][]byte{}}
	for _, dir := range []string{spec.AppDir("docs"), spec.StoreDir("docs")} {
		p.ok(os.MkdirAll(p.d.paths[0]+dir, 0o700))
	}
	p.ok(os.Chown(p.d.paths[0]+spec.AppDir("docs"), siteUser, siteUser))
	for i, pages := range []int{siteFiles, siteFiles, 1} {
		got, most := p.deploy(i+1, pages), limits[i]
		t.Logf("deploy %d costs %+v", i+1, got)
		if got.all > most.all || got.waiting > most.waiting || got.calls > most.calls {
			t.Errorf("want at most %+v", most)
		}
	}
	return p
}

func TestRequestsOfADeployOfPackages(t *testing.T) {
	const n = siteFiles
	deployThrice(t, packageFile, [3]cost{{11 * n, 11 * n, n / 8}, {34 * n, 13 * n, n / 2}, {400, 300, 50}})
}

// The limits leave room for a slow host, on which the kernel forgets what a listing has told it,
// and for kernels that ask for a directory's attributes after each change.
func TestRequestsOfADeploy(t *testing.T) {
	const n = siteFiles
	p := deployThrice(t, sitePage, [3]cost{{9 * n, 9 * n, n / 8}, {24 * n, 9 * n, n / 4}, {400, 300, 50}})

	// The mount's stamps must show a write that keeps size and mtime, also before it is committed.
	app := p.open(0)
	sum := p.prepare(app, 5, siteFiles)
	page := sitePage(7)
	info, err := app.Dir.Stat(page)
	p.ok(err)
	f, err := app.Dir.OpenFile(page, os.O_WRONLY, 0)
	p.ok(err)
	defer f.Close()
	_, err = f.WriteString("mine")
	p.ok(err)
	p.ok(app.Dir.Chtimes(page, info.ModTime(), info.ModTime()))
	kept, err := p.open(1).Install(t.Context(), sum)
	p.ok(err)
	if text, _ := fs.ReadFile(app.Dir.FS(), page); len(kept) != 1 || !bytes.HasPrefix(text, []byte("mine")) {
		t.Errorf("kept %q, and the page has %q", kept, text)
	}
}
