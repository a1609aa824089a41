package torture

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// A few trees of this size make a machine evict what it holds.
const (
	bulkDirs  = 30
	bulkFiles = 50 // in each directory
	bulkHome  = "a/b/c"
	bulkLarge = 4 // directories whose files fill packs before the flusher comes
)

// prepareBulk puts the trees under a quota that they never reach. Their changes then spend credit.
func prepareBulk(p *program) error {
	return errors.Join(p.honeyant("quota", "set", p.path(p.key()), "1TB"), machineDirs(p))
}

// eachBulkFile visits the files of one directory of a tree's version.
func eachBulkFile(version int64, dir int, visit func(name string, data []byte) error) error {
	chance := rand.New(rand.NewPCG(uint64(version), uint64(dir)))
	for n := range bulkFiles {
		most := 1 << chance.IntN(14)
		if dir < bulkLarge {
			most = 24 << 10
		}
		data := make([]byte, chance.IntN(most))
		for i := range data {
			data[i] = byte(chance.Uint32())
		}
		if err := visit(fmt.Sprint(dir, "/", n), data); err != nil {
			return err
		}
	}
	return nil
}

// unpack writes a tree as fast as tar would, and only then syncs it. The tree gets its name last,
// so one that has its name must be whole. Every other time, a snapshot meets the unsynced tree.
func unpack(p *program) {
	version, snapshot, taken := unique(), fmt.Sprint("bulk-", unique()), false
	p.do(op{Do: put, Key: p.key(p.Machine, version), Value: version}, func(o *op) error {
		fresh := p.path(o.Key) + ".part"
		if err := writeTree(fresh, version); err != nil {
			return err
		}
		taken = p.steps%2 == 0 && p.do(op{Do: other, Key: snapshot}, func(*op) error {
			return p.honeyant("snapshot", "create", p.path(p.key()), "--name", snapshot)
		})
		if err := filepath.WalkDir(fresh, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, syncPath(path))
		}); err != nil {
			return err
		}
		if err := checkTree(fresh, version); err != nil {
			return err
		}
		return durably(filepath.Dir(fresh), func() error { return os.Rename(fresh, p.path(o.Key)) })
	})
	if taken {
		p.do(op{Do: other, Key: snapshot}, func(*op) error { return p.honeyant("snapshot", "rm", snapshot, "--yes") })
	}
	p.rest(500 * time.Millisecond)
}

// writeTree fills each directory at the top of the tree, and then moves it down.
func writeTree(root string, version int64) error {
	err := os.MkdirAll(filepath.Join(root, bulkHome), 0o755)
	for dir := 0; dir < bulkDirs && err == nil; dir++ {
		name := fmt.Sprint(dir)
		if err = os.Mkdir(filepath.Join(root, name), 0o755); err != nil {
			break
		}
		if err = eachBulkFile(version, dir, func(name string, data []byte) error {
			f, err := os.OpenFile(filepath.Join(root, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
			if err != nil {
				return err
			}
			_, err = f.Write(data)
			return errors.Join(err, f.Close())
		}); err == nil {
			err = syscall.Rename(filepath.Join(root, name), filepath.Join(root, bulkHome, name))
		}
	}
	return err
}

func checkTree(root string, version int64) (err error) {
	for dir := 0; dir < bulkDirs && err == nil; dir++ {
		err = eachBulkFile(version, dir, func(name string, want []byte) error {
			got, err := os.ReadFile(filepath.Join(root, bulkHome, name))
			if errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Equal(got, want) {
				return violated("%s has not the %d bytes that were synced: %d bytes, %v", name, len(want), len(got), err)
			}
			return err
		})
	}
	return err
}

// auditTrees looks for all trees, and reads the first few.
func auditTrees(p *program) {
	const read = 3
	for n, key := range p.changed() {
		p.do(op{Do: get, Key: key}, func(o *op) error {
			if _, err := os.Lstat(p.path(key)); errors.Is(err, fs.ErrNotExist) {
				return nil
			} else if err != nil {
				return err
			}
			if o.Value, _ = strconv.ParseInt(filepath.Base(key), 10, 64); n >= read {
				return nil
			}
			return checkTree(p.path(key), o.Value)
		})
	}
}
