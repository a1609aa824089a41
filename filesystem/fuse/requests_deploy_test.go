package fuse_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
)

const (
	siteFiles = 600
	siteDirs  = 6
)

func sitePage(i int) string { return fmt.Sprintf("site/part%d/%d.html", i%siteDirs, i) }

// deployer takes the steps of a deploy on a mount, each as the process that takes it in a colony.
type deployer struct {
	*testing.T
	d      *daemon
	stored map[string]bool
}

func (p *deployer) ok(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *deployer) open() *release.Tree {
	tree, err := release.Open(p.d.paths[0], "docs", 70001)
	p.ok(err)
	p.Cleanup(func() { p.ok(tree.Close()) })
	return tree
}

func (p *deployer) put(store release.Store, name string, text []byte) manifest.Entry {
	sum, size, err := manifest.Digest(bytes.NewReader(text))
	p.ok(err)
	e := manifest.Entry{Path: name, Mode: 0o644, Size: size, Sum: sum}
	if !p.stored[sum] {
		p.stored[sum] = true
		p.ok(store.Put(e, bytes.NewReader(text)))
	}
	return e
}

// prepare is the command until the requests wait. The first pages are those of the edition.
func (p *deployer) prepare(command *release.Tree, edition, pages int) (sum string) {
	m := &manifest.Manifest{Entries: []manifest.Entry{{Path: "site", Mode: 0o755}}}
	for i := range siteDirs {
		m.Entries = append(m.Entries, manifest.Entry{Path: fmt.Sprint("site/part", i), Mode: 0o755})
	}
	for i := range siteFiles {
		of := edition
		if i >= pages {
			of--
		}
		m.Entries = append(m.Entries, p.put(command.Store, sitePage(i), fmt.Appendf(nil, "page %d of edition %d", i, of)))
	}
	_, err := command.Preview(m)
	p.ok(err)
	text, sum := m.Encode()
	p.put(command.Store, "", text)
	needed, err := command.NeedsPreparation(sum)
	p.ok(err)
	if needed && edition > 1 {
		p.ok(command.Prepare(p.Context(), sum))
	}
	return sum
}

// deploy returns the requests of all steps, and those of the install.
func (p *deployer) deploy(name string, edition, pages int) (all, waiting int) {
	time.Sleep(600 * time.Millisecond) // the kernel forgets the names
	count := func(step string, work func()) (n int) {
		requests := p.d.requests(work)
		p.Log(name, step, requests)
		if opened := requests["OPEN"]; step == "install" && edition > 1 && opened > siteFiles/10 {
			p.Errorf("%s: %d files are opened while visitors wait", name, opened)
		}
		for _, some := range requests {
			n += some
		}
		return n
	}
	command := p.open()
	var sum string
	all = count("before", func() { sum = p.prepare(command, edition, pages) })
	time.Sleep(600 * time.Millisecond)
	waiting = count("install", func() {
		kept, err := p.open().Install(p.Context(), sum)
		if p.ok(err); len(kept) > 0 {
			p.Errorf("kept: %q", kept)
		}
	})
	if text, _ := command.Dir.ReadFile(sitePage(0)); string(text) != fmt.Sprint("page 0 of edition ", edition) {
		p.Errorf("%s: the first page has %q", name, text)
	}
	return all + waiting, waiting
}

func newDeployer(t *testing.T) *deployer {
	p := &deployer{T: t, d: serve(t, 1), stored: map[string]bool{}}
	for _, dir := range []string{spec.AppDir("docs"), spec.StoreDir("docs")} {
		p.ok(os.MkdirAll(p.d.paths[0]+dir, 0o700))
	}
	return p
}

// The limits leave room for a slow host, on which the kernel forgets what a listing has told it.
func TestRequestsOfADeploy(t *testing.T) {
	p := newDeployer(t)
	for i, c := range []struct {
		name                   string
		pages                  int
		mostInAll, mostWaiting int
	}{
		{"new files", siteFiles, 22 * siteFiles, 16 * siteFiles},
		{"changed files", siteFiles, 40 * siteFiles, 14 * siteFiles},
		{"one changed file", 1, 500, 350},
	} {
		all, waiting := p.deploy(c.name, i+1, c.pages)
		t.Logf("%s: %d requests, %d of them while visitors wait", c.name, all, waiting)
		if all > c.mostInAll || waiting > c.mostWaiting {
			t.Errorf("%s: want at most %d and %d", c.name, c.mostInAll, c.mostWaiting)
		}
	}

	// The mount's stamps must show a write that keeps size and mtime, also before it is committed.
	app := p.open()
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
	kept, err := p.open().Install(t.Context(), sum)
	p.ok(err)
	if text, _ := fs.ReadFile(app.Dir.FS(), page); len(kept) != 1 || !bytes.HasPrefix(text, []byte("mine")) {
		t.Errorf("kept %q, and the page has %q", kept, text)
	}
}
