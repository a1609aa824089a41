package torture

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"
	"time"
)

func prepareRewrites(p *program) error { return writeSynced(p.path(p.key("f")), line(0)) }

// rewrite replaces the lines of a file under a lock, by more or by fewer. Meanwhile other threads
// look at the file without the lock, which must put no zeros into it.
func rewrite(p *program) {
	key := p.key("f")
	if !p.do(op{Do: other, Key: key}, func(o *op) (err error) {
		if p.file == nil {
			if p.file, err = os.OpenFile(p.path(key), os.O_RDWR, 0); err != nil {
				return err
			}
		}
		var onlookers sync.WaitGroup
		defer onlookers.Wait()
		if err := lock(p.file, "flock", true); err != nil {
			return err
		}
		onlookers.Go(func() { _, _ = p.file.Stat() })
		onlookers.Go(func() { _, _ = p.file.ReadAt(make([]byte, 10_000), 0) })
		if p.chance.IntN(2) == 0 {
			if _, err := readLines(p.path(key), 0); err != nil {
				return err
			}
		}
		o.Value = unique()
		data := bytes.Repeat(line(o.Value), 1+p.chance.IntN(300))
		if _, err := p.file.WriteAt(data, 0); err != nil {
			return err
		}
		if err := errors.Join(p.file.Truncate(int64(len(data))), p.file.Sync()); err != nil {
			return err
		}
		got, err := io.ReadAll(io.NewSectionReader(p.file, 0, 1<<20))
		if err != nil {
			return err
		}
		if err := lock(p.file, "flock", false); err != nil {
			return err
		}
		if !bytes.Equal(got, data) {
			return violated("the holder wrote %d bytes, and reads %d with %d zeros", len(data), len(got), bytes.Count(got, []byte{0}))
		}
		return nil
	}) {
		p.file.Close()
		p.file = nil
	}
	p.rest(20 * time.Millisecond)
}

func auditRewrites(p *program) {
	p.do(op{Do: other, Key: p.key("f")}, func(o *op) error {
		_, err := readLines(p.path(o.Key), 0)
		return err
	})
}
