package torture

import (
	"bytes"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// tableSize is large enough for a mount to keep the pages through stat and open.
const tableSize = 3 << 19

func prepareTables(p *program) (err error) {
	for _, m := range p.Machines {
		err = errors.Join(err, writeSynced(p.path(p.key(m)), make([]byte, tableSize)))
	}
	return err
}

// updateTable opens the machine's table, or at times its neighbour's, as a database does for a
// connection. It checks the kernel's pages, writes through them, and closes without a sync.
func updateTable(p *program) {
	key := p.key(p.Machine)
	if p.chance.IntN(30) == 0 {
		key = p.key(p.Next)
	}
	p.withTable(key, func(f *os.File) error {
		data := bytes.Repeat(line(unique()), 1+p.chance.IntN(500))
		if _, err := f.WriteAt(data, p.chance.Int64N(tableSize-int64(len(data)))); err != nil {
			return err
		}
		for range p.chance.IntN(60) {
			if _, err := f.ReadAt(data, 0); err != nil {
				return err
			}
		}
		_, err := f.Stat()
		return err
	})
	p.rest(50 * time.Millisecond)
}

// withTable locks a table, compares the kernel's pages with the file, and calls fn.
func (p *program) withTable(key string, fn func(*os.File) error) {
	p.do(op{Do: other, Key: key}, func(o *op) error {
		o.Value = unique()
		f, err := os.OpenFile(p.path(key), os.O_RDWR, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := errors.Join(lock(f, "flock", true), f.Sync()); err != nil {
			return err
		}
		var got [2][tableSize]byte
		for i, flags := range []int{unix.O_DIRECT, 0} {
			if _, err := unix.FcntlInt(f.Fd(), unix.F_SETFL, flags); err != nil {
				return err
			}
			if _, err := f.ReadAt(got[i][:], 0); err != nil {
				return err
			}
		}
		if got[0] == got[1] {
			return fn(f)
		}
		if err := lock(f, "flock", false); err != nil { // it may have been lost
			return err
		}
		return violated("the kernel's pages differ from the file")
	})
}

func auditTables(p *program) {
	for _, m := range p.Machines {
		p.withTable(p.key(m), func(*os.File) error { return nil })
	}
}
