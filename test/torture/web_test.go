package torture

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/door"
)

// What web servers do on one tree.

// shareCache changes one directory from all machines, which keep the rest of it cached.
func shareCache(p *program) {
	file := func(machine string) string { return p.key(fmt.Sprint(machine, "-", p.chance.IntN(filesPerMachine))) }
	if p.steps%2 == 0 {
		p.replace(file(p.Machine))
	} else {
		p.moveMark()
	}
	for range 4 {
		p.getFile(file(p.anyMachine()))
		p.findMark(p.anyMachine())
		p.rest(50 * time.Millisecond)
	}
}

// Each machine has so many names for marks. Only the one that its note tells exists.
const marks = 3

func markName(machine string, n int64) string { return fmt.Sprint(machine, "-mark", n%marks) }

func (p *program) moveMark() {
	version := unique()
	p.tell(0)
	if p.do(op{Do: other, Key: p.key(markName(p.Machine, version)), Value: version}, func(o *op) error {
		return durably(p.path(p.key()), func() error {
			for n := version + 1; n < version+marks; n++ {
				if err := os.Remove(p.path(p.key(markName(p.Machine, n)))); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
			return os.WriteFile(p.path(o.Key), nil, 0o644)
		})
	}) {
		p.tell(version)
	}
}

// findMark looks for a machine's marks by name and in a listing.
func (p *program) findMark(machine string) {
	version := p.told(machine)
	p.do(op{Do: other, Key: p.key(markName(machine, version))}, func(*op) error {
		entries, err := os.ReadDir(p.path(p.key()))
		for n := version; n < version+marks && version != 0 && err == nil; n++ {
			name := markName(machine, n)
			_, err = os.Lstat(p.path(p.key(name)))
			found, listed := err == nil, slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
			if errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
			if want := n == version; err == nil && (found != want || listed != want) && p.told(machine) == version {
				return violated("%s exists: %t, but is found: %t, and listed: %t", name, want, found, listed)
			}
		}
		return err
	})
}

func auditCache(p *program) {
	auditFiles(p)
	for _, m := range p.Machines {
		p.findMark(m)
	}
}

// useSession counts in a file that is opened for each lock, and that is new every few seconds. Half
// of the time it writes the same value without fsync, which must not arrive after the next one.
func useSession(p *program) {
	key := p.key(int(now()/(3*time.Second)) + p.chance.IntN(3))
	f, value, ok := p.openSession(key)
	if ok && p.chance.IntN(2) == 0 {
		p.putCounter(f, key, value+1)
	} else if ok {
		p.do(op{Do: other, Key: key}, func(*op) error {
			_, err := f.WriteAt(digits(value), 0)
			return err
		})
	}
	f.Close()
	p.rest(100 * time.Millisecond)
}

func (p *program) openSession(key string) (f *os.File, value int64, ok bool) {
	ok = p.do(op{Do: get, Key: key}, func(o *op) (err error) {
		if f, err = os.OpenFile(p.path(key), os.O_RDWR|os.O_CREATE, 0o644); err != nil {
			return err
		}
		if err := lock(f, "flock", true); err != nil {
			return err
		}
		if info, err := f.Stat(); err != nil || info.Size() == 0 {
			return err
		}
		value, err = readCounter(f, false)
		o.Value = value
		return err
	})
	return f, value, ok
}

func auditSessions(p *program) {
	for _, key := range p.changed() {
		f, _, _ := p.openSession(key)
		f.Close()
	}
}

const treeFiles = 36

// treeFile names a file two directories below a machine's own.
func (p *program) treeFile(machine string, n int) string { return p.key(machine, n/12, n/3%4, n) }

func prepareTrees(p *program) (err error) {
	for _, m := range p.Machines {
		for n := range treeFiles {
			err = errors.Join(err, os.MkdirAll(filepath.Dir(p.path(p.treeFile(m, n))), 0o755))
		}
	}
	return err
}

// deployAndRead changes the machine's own tree, and reads all of anybody's.
func deployAndRead(p *program) {
	for range 6 {
		p.replace(p.treeFile(p.Machine, p.chance.IntN(treeFiles)))
	}
	m := p.anyMachine()
	if p.steps%2 == 0 { // a listing starts other prefetches than names do
		p.do(op{Do: other, Key: p.key(m)}, func(o *op) error {
			return filepath.WalkDir(p.path(o.Key), func(_ string, _ fs.DirEntry, err error) error { return err })
		})
	}
	for n := 0; n < treeFiles && !p.stopped(); n++ {
		p.getFile(p.treeFile(m, n))
	}
	p.rest(time.Second)
}

func putters(_, _ string) []string { return []string{"0", "1", "2"} }

// putObject makes the calls of the gateway's put. Other machines look so rarely that the directory
// mostly stays under its writer's lease.
func putObject(p *program) {
	p.do(op{Do: put, Key: p.key(p.Machine, p.Part), Value: unique()}, func(o *op) error {
		temp := p.path(p.key(p.Machine, fmt.Sprint(door.PutPrefix, o.Value)))
		f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err = f.Write(content(o.Value)); err == nil {
			_, err = door.Upload(f)
		}
		if err == nil {
			err = os.Rename(temp, p.path(o.Key))
		}
		if err != nil {
			os.Remove(temp)
			return err
		}
		return f.Sync()
	})
	m := p.Machine
	if p.chance.IntN(100) == 0 {
		m = p.anyMachine()
	}
	p.getFile(p.key(m, pick(p.chance, putters("", ""))))
	p.rest(100 * time.Millisecond)
}
