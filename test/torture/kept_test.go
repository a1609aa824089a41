package torture

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func (p *program) bindPoint(machine string) string {
	return filepath.Join(p.Work, "bound-on-"+machine)
}

// bindAndRead binds a new file and reads it for some seconds, while another machine replaces or
// removes it. It does the same to its neighbour's file.
func bindAndRead(p *program) {
	const reads, settled = 24, 4
	version, point := unique(), p.bindPoint(p.Machine)
	key := p.key(p.Machine, version)
	var witness *os.File // open without a name: it is lost if the machine's session is
	defer func() { witness.Close() }()
	defer unix.Unmount(point, unix.MNT_DETACH)
	ok := p.do(op{Do: other, Key: key}, func(o *op) (err error) {
		if witness, err = os.Create(p.path(key + ".witness")); err != nil {
			return err
		}
		if err := errors.Join(os.Remove(witness.Name()), writeSynced(p.path(key), content(version)), os.WriteFile(point, nil, 0o644)); err != nil {
			return err
		}
		return unix.Mount(p.path(key), point, "", unix.MS_BIND, "")
	})
	var taken int64
	for n := 0; ok && n < reads && !p.stopped(); n++ {
		if n == settled {
			p.tell(version)
		}
		if theirs := p.told(p.Next); theirs != taken {
			p.takeName(p.key(p.Next, theirs))
			taken = theirs
		}
		ok = p.do(op{Do: other, Key: key, Value: version}, func(*op) error { return readBound(point, version, witness) })
		time.Sleep(250 * time.Millisecond)
	}
}

func (p *program) takeName(key string) {
	p.do(op{Do: other, Key: key}, func(*op) error {
		if p.chance.IntN(2) == 0 {
			return os.RemoveAll(p.path(key)) // an earlier step may have removed it
		}
		return errors.Join(os.WriteFile(p.path(key+".new"), nil, 0o644), os.Rename(p.path(key+".new"), p.path(key)))
	})
}

func readBound(point string, version int64, witness *os.File) error {
	got, err := os.ReadFile(point)
	if err == nil && !bytes.Equal(got, content(version)) {
		return violated("a bound file has other bytes")
	}
	if errors.Is(err, syscall.ESTALE) || errors.Is(err, fs.ErrNotExist) {
		time.Sleep(5 * time.Second) // until the witness would be deleted too
		if _, lost := witness.Stat(); lost == nil {
			return violated("a bound file is gone: %w", err)
		}
	}
	return err
}

// auditBinds removes the mounts of programs that were killed.
func auditBinds(p *program) {
	for _, m := range p.Machines {
		for unix.Unmount(p.bindPoint(m), unix.MNT_DETACH) == nil {
		}
	}
}

// overwriteInDisguise overwrites the machine's file, and gives it the same size and mtime as ever.
// A second later, its descriptor of the neighbour's file must show what that one had synced.
func overwriteInDisguise(p *program) {
	p.do(op{Do: other, Key: p.key(p.Machine), Value: unique()}, func(o *op) error {
		f, err := os.OpenFile(p.path(o.Key), os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = f.Write(line(o.Value))
		if err = errors.Join(err, os.Chtimes(f.Name(), time.Time{}, time.Unix(1e9, 0)), f.Sync()); err == nil {
			p.tell(o.Value)
		}
		return err
	})
	synced := p.told(p.Next)
	time.Sleep(1100 * time.Millisecond)
	if synced != 0 && !p.do(op{Do: other, Key: p.key(p.Next)}, func(o *op) (err error) {
		if p.file == nil {
			if p.file, err = os.Open(p.path(o.Key)); err != nil {
				return err
			}
		}
		got := make([]byte, lineBytes)
		if _, err := p.file.ReadAt(got, 0); err != nil {
			return err
		}
		if fmt.Sscanf(string(got), "%x", &o.Value); o.Value < synced {
			return violated("an open descriptor reads %q, but %q was synced", got, line(synced))
		}
		return nil
	}) {
		p.file.Close()
		p.file = nil
	}
}
