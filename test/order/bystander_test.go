package order

// A bystander shares no file with anybody. Whatever other programs wait for, only the failure of a
// machine may delay it, and only as long as promise 4 says.

import (
	"errors"
	"os"
	"time"
)

const (
	strictDir = "strict" // has min_copies=3
	hoardSize = 40       // files, which is more than a machine uploads at once
	fileSize  = 20_000   // too large for the metadata
)

// standBy saves a file under a lock, again and again.
func (p *program) standBy() {
	dir := p.path(bystander + "-" + p.Machine)
	save := func(*event) error {
		err := os.MkdirAll(dir, 0o755)
		if err != nil {
			return err
		}
		guard, err := os.Create(dir + "/guard")
		if err != nil {
			return err
		}
		defer guard.Close()
		id := p.newID()
		err = errors.Join(flock(guard, true), writeSynced(dir+"/new", content(id, fileSize)),
			os.Rename(dir+"/new", dir+"/saved"), flock(guard, false))
		if err != nil {
			return err
		}
		data, err := os.ReadFile(dir + "/saved")
		if err == nil && identify(data) != id {
			return impossibly("the saved file has %d other bytes", len(data))
		}
		return err
	}
	for !told(p.Work, stopFile) {
		p.do(event{Do: step, Key: p.Machine}, save)
		time.Sleep(400 * time.Millisecond)
	}
}

// hoard writes files that need the failed machine, before anybody knows that it has failed.
func (p *program) hoard() {
	p.await(struckFile)
	for range hoardSize {
		p.do(event{Do: add, Key: strictDir, IDs: []int64{p.newID()}}, func(e *event) error {
			return os.WriteFile(p.path(strictDir, nameOf(e.IDs[0])), content(e.IDs[0], fileSize), 0o644)
		})
	}
}
