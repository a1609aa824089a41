package torture

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	readers   = 4
	lineBytes = 32
)

func line(id int64) []byte {
	return fmt.Appendf(nil, "%016x %014x\n", id, uint64(id)*0x9e3779b97f4a7c15>>8)
}

// growAndRead appends lines to the machine's own file and to a common one, while several readers
// read the neighbour's or the common one.
func growAndRead(p *program) {
	growBy(p, func(path string, line []byte) error {
		f, err := openLog(path)
		if err != nil {
			return err
		}
		return errors.Join(appendSynced(f, line, 0), f.Close())
	})
}

// growKeptOpen is growAndRead for a program that keeps its logs open, and so appends to its own
// under a lease. Readers find its lines in the buffer.
func growKeptOpen(p *program) {
	logs := map[string]*os.File{}
	growBy(p, func(path string, line []byte) (err error) {
		if logs[path] == nil {
			logs[path], err = openLog(path)
		}
		if err == nil {
			err = appendSynced(logs[path], line, time.Duration(p.chance.IntN(20))*time.Millisecond)
		}
		if err != nil {
			logs[path].Close()
			delete(logs, path)
		}
		return err
	})
	for _, f := range logs {
		f.Close() // all is synced
	}
}

func openLog(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

func appendSynced(f *os.File, line []byte, pause time.Duration) error {
	if _, err := f.Write(line); err != nil {
		return err
	}
	time.Sleep(pause)
	return f.Sync()
}

func growBy(p *program, grow func(path string, line []byte) error) {
	log := func(machine string, draw int) string {
		if draw == 0 {
			machine = "all"
		}
		return p.key(fmt.Sprint(p.Round, "-", machine))
	}
	var group sync.WaitGroup
	defer group.Wait()
	for range readers {
		chance := rand.New(rand.NewPCG(p.chance.Uint64(), 0))
		group.Go(func() {
			for !p.stopped() {
				p.do(op{Do: count, Key: log(p.Next, chance.IntN(8))}, func(o *op) error {
					ids, err := readLines(p.path(o.Key), pick(chance, []time.Duration{0, 0, 5, 50})*time.Millisecond)
					o.Value = int64(len(ids))
					return err
				})
				time.Sleep(time.Duration(chance.IntN(12)) * time.Millisecond)
			}
		})
	}
	for !p.stopped() {
		p.do(op{Do: add, Key: log(p.Machine, p.chance.IntN(8)), Value: unique()}, func(o *op) error {
			return grow(p.path(o.Key), line(o.Value))
		})
		p.rest(20 * time.Millisecond)
	}
}

// appendAndSync fills a new file line by line. Nobody else looks at it, so it gets a sync log. It
// begins in the metadata, and outgrows that.
func appendAndSync(p *program) {
	const lines = 160
	key := p.key(p.Machine, unique())
	var f *os.File
	defer func() { f.Close() }()
	for n := 0; n < lines && !p.stopped(); n++ {
		if !p.do(op{Do: add, Key: key, Value: unique()}, func(o *op) (err error) {
			if f == nil {
				if f, err = os.Create(p.path(key)); err != nil {
					return err
				}
			}
			if _, err = f.Write(line(o.Value)); err != nil {
				return err
			}
			return f.Sync()
		}) {
			return
		}
		p.rest(40 * time.Millisecond)
	}
}

// readLines returns the IDs in a file. Appends are atomic, so each line must be whole. Like
// tail -f, it goes on reading at the end for a while.
func readLines(path string, follow time.Duration) (ids []int64, err error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	buffer := make([]byte, 32<<10)
	for until := now() + follow; ; {
		n, err := f.Read(buffer)
		if err == io.EOF && now() >= until {
			return ids, nil
		} else if err != nil && err != io.EOF {
			return nil, err
		}
		for got := range slices.Chunk(buffer[:n], lineBytes) {
			id, _ := strconv.ParseInt(string(got[:min(16, len(got))]), 16, 64)
			if !bytes.Equal(got, line(id)) {
				return nil, violated("at byte %d stands %q", len(ids)*lineBytes, got)
			}
			ids = append(ids, id)
		}
	}
}

func auditGrowing(p *program) {
	for _, key := range p.changed() {
		p.do(op{Do: list, Key: key}, func(o *op) (err error) {
			o.Values, err = readLines(p.path(key), 0)
			return err
		})
	}
}
