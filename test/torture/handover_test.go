package torture

// A lock or a name must not reach another machine before the bytes that it stands for. These
// workloads give the signal without an fsync before it, which would hide that. test/order has all
// kinds of signals; here two of them meet all faults.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// incrementGuarded counts in a file that stays open, under a lock on another file. It syncs only
// after the unlock, so the next holder has often read the counter by then.
func incrementGuarded(p *program) {
	key := p.key(p.Part)
	var guard, counter *os.File
	ok := p.do(op{Do: other, Key: key}, func(*op) (err error) {
		guard, err = os.OpenFile(p.path(key+".guard"), os.O_CREATE|os.O_RDWR, 0o644)
		if err == nil {
			counter, err = os.OpenFile(p.path(key), os.O_RDWR, 0)
		}
		return err
	})
	defer guard.Close()
	defer counter.Close()
	for ok && !p.stopped() {
		ok = p.countGuarded(key, guard, counter)
		p.rest(50 * time.Millisecond)
	}
}

func (p *program) countGuarded(key string, guard, counter *os.File) bool {
	var value int64
	read := p.do(op{Do: get, Key: key}, func(o *op) error {
		err := lock(guard, p.Part, true)
		if err == nil {
			value, err = readCounter(counter, false)
		}
		o.Value = value
		return err
	})
	return read && p.do(op{Do: put, Key: key, Value: value + 1}, func(o *op) error {
		_, err := counter.WriteAt(digits(o.Value), 0)
		err = errors.Join(err, lock(guard, p.Part, false))
		if err != nil {
			return err
		}
		p.rest(200 * time.Millisecond)
		return counter.Sync()
	})
}

func prepareSpool(p *program) (err error) {
	for _, dir := range []string{"tmp", "new", "done"} {
		err = errors.Join(err, os.Mkdir(p.path(p.key(dir)), 0o755))
	}
	return err
}

// handOver claims a few jobs by rename, and then writes, closes and renames one. It pauses for so
// long that no rename is bulk work.
func handOver(p *program) {
	const mostClaims = 3
	var waiting []os.DirEntry
	p.do(op{Do: other, Key: p.key("new")}, func(o *op) (err error) {
		waiting, err = os.ReadDir(p.path(o.Key))
		return err
	})
	for _, job := range waiting[:min(mostClaims, len(waiting))] {
		p.claimJob(job.Name())
	}
	p.do(op{Do: add, Key: p.key("jobs"), Value: unique()}, func(o *op) error {
		fresh := p.path(p.key("tmp", o.Value))
		err := os.WriteFile(fresh, content(o.Value), 0o644)
		if err != nil {
			return err
		}
		return os.Rename(fresh, p.path(p.key("new", o.Value)))
	})
	time.Sleep(300 * time.Millisecond)
}

// claimJob may succeed only once, and then must find the whole job.
func (p *program) claimJob(name string) {
	key := p.key("done", name)
	won := p.do(op{Do: put, Key: key, Value: 1}, func(*op) error {
		return os.Rename(p.path(p.key("new", name)), p.path(key))
	})
	if won {
		p.checkJob(key)
	}
}

func (p *program) checkJob(key string) {
	p.do(op{Do: get, Key: key}, func(o *op) error {
		version, err := readVersion(p.path(key))
		if err != nil || version == 0 {
			return err
		}
		if fmt.Sprint(version) != filepath.Base(key) {
			return violated("it has the bytes of job %d", version)
		}
		o.Value = 1
		return nil
	})
}

func auditSpool(p *program) {
	for _, key := range p.changed() {
		if key != p.key("jobs") {
			p.checkJob(key)
		}
	}
	p.do(op{Do: list, Key: p.key("jobs")}, func(o *op) error {
		for _, dir := range []string{"new", "done"} {
			jobs, err := os.ReadDir(p.path(p.key(dir)))
			if err != nil {
				return err
			}
			for _, job := range jobs {
				id, _ := strconv.ParseInt(job.Name(), 10, 64)
				o.Values = append(o.Values, id)
			}
		}
		return nil
	})
}
