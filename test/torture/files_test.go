package torture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

const (
	filesPerMachine = 4
	quotaBytes      = 1_000_000
)

// sizeOf returns the size of a version's file, and the source of its bytes.
func sizeOf(version int64) (int, io.Reader) {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(version))
	source := rand.NewChaCha8(seed)
	chance := rand.New(source)
	most := []int{100, 4000, 30_000, 30_000, 100_000, 400_000}[chance.IntN(6)]
	if chance.IntN(100) == 0 {
		most = 6 << 20 // more than a chunk
	}
	return 8 + chance.IntN(most), source
}

// content is the file of a version: the version, then bytes that follow from it. Stores can
// compress the second half of every other large file.
func content(version int64) []byte {
	size, source := sizeOf(version)
	data := make([]byte, size)
	source.Read(data)
	if size > 64<<10 && size%2 == 0 {
		for i := size / 2; i < size; i++ {
			data[i] = data[i-1000]
		}
	}
	binary.LittleEndian.PutUint64(data, uint64(version))
	return data
}

func writeSynced(path string, data []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// readVersion returns the version in a file, or 0 if there is no file.
func readVersion(path string) (int64, error) {
	f, err := os.Open(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, nil
	case errors.Is(err, syscall.ESTALE):
		return 0, violation{err}
	case err != nil:
		return 0, err
	}
	defer f.Close()
	data, err := io.ReadAll(f)
	if err != nil {
		return 0, err
	}
	version := int64(binary.LittleEndian.Uint64(append(bytes.Clone(data[:min(8, len(data))]), make([]byte, 8)...)))
	if want := content(version); !bytes.Equal(data, want) {
		return version, violated("its %d bytes are not the %d of its version; %d are NUL", len(data), len(want), bytes.Count(data, []byte{0}))
	}
	return version, nil
}

func (p *program) getFile(key string) {
	p.do(op{Do: get, Key: key}, func(o *op) (err error) {
		o.Value, err = readVersion(p.path(key))
		return err
	})
}

// replace writes a new version beside the file and renames it.
func (p *program) replace(key string) bool { return p.replaceBy(key, unique()) }

func (p *program) replaceBy(key string, version int64) bool {
	path := p.path(key)
	return p.do(op{Do: put, Key: key, Value: version}, func(o *op) error {
		return durably(filepath.Dir(path), func() error {
			fresh := fmt.Sprint(path, ".", o.Value)
			if err := writeSynced(fresh, content(o.Value)); err != nil {
				os.Remove(fresh)
				return err
			}
			return os.Rename(fresh, path)
		})
	})
}

func machineDirs(p *program) (err error) {
	for _, m := range p.Machines {
		err = errors.Join(err, os.Mkdir(p.path(p.key(m)), 0o755))
	}
	return err
}

// replaceAndRead replaces one of the machine's own files, and reads anybody's.
func replaceAndRead(p *program) {
	p.replace(p.key(p.Machine, p.chance.IntN(filesPerMachine)))
	for range 3 {
		p.getFile(p.key(p.anyMachine(), p.chance.IntN(filesPerMachine)))
		p.rest(50 * time.Millisecond)
	}
}

func auditFiles(p *program) {
	for _, key := range p.changed() {
		p.getFile(key)
	}
}

// writeNew writes a file that nobody reads before the audit, so no cache can hide its loss.
func writeNew(p *program) {
	version, dir := unique(), p.key(fmt.Sprint(p.Round, "-", p.Machine))
	p.do(op{Do: put, Key: fmt.Sprint(dir, "/", version), Value: version}, func(o *op) error {
		if err := os.MkdirAll(p.path(dir), 0o755); err != nil {
			return err
		}
		return durably(p.path(dir), func() error { return writeSynced(p.path(o.Key), content(version)) })
	})
	p.rest(400 * time.Millisecond)
}

// auditNew counts the first part of a file as no file: a crash may leave that of an unfinished one.
func auditNew(p *program) {
	for _, key := range p.changed() {
		p.do(op{Do: get, Key: key}, func(o *op) error {
			version, _ := strconv.ParseInt(filepath.Base(key), 10, 64)
			data, err := os.ReadFile(p.path(key))
			switch want := content(version); {
			case errors.Is(err, fs.ErrNotExist):
				return nil
			case !bytes.HasPrefix(want, data):
				return violated("its %d bytes are not what was written", len(data))
			case len(data) == len(want):
				o.Value = version
			}
			return err
		})
	}
}

func prepareQuota(p *program) error {
	return errors.Join(p.honeyant("quota", "set", p.path(p.key()), fmt.Sprint(quotaBytes/1_000_000, "MB")), machineDirs(p))
}

func auditQuota(p *program) {
	auditFiles(p)
	p.do(op{Do: other, Key: p.key()}, func(o *op) error {
		err := filepath.Walk(p.path(o.Key), func(_ string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().IsRegular() {
				o.Value += info.Size()
			}
			return err
		})
		if err == nil && o.Value > quotaBytes {
			return violated("bytes in a quota of %d", quotaBytes)
		}
		return err
	})
}

// snapshot reads files from a new snapshot as if at the time of the command. It keeps every other
// snapshot, whose files then must never change.
func snapshot(p *program) {
	own := p.key(p.Machine, 0)
	p.replace(own)
	name, began := fmt.Sprint(p.Machine, "-", unique()), now()
	if !p.do(op{Do: other, Key: name}, func(*op) error { return p.honeyant("snapshot", "create", p.path(p.key()), "--name", name) }) {
		return
	}
	ended, keep := now(), p.steps%2 == 0
	p.replace(own)
	for _, m := range p.Machines {
		kept := filepath.Join(".snapshots", name, p.key(m, 0))
		p.do(op{Do: get, Key: p.key(m, 0)}, func(o *op) (err error) {
			if o.Value, err = readVersion(p.path(kept)); err != nil {
				return err
			}
			if o.Begin, o.End = began, ended; keep && o.Value != 0 {
				p.record(op{Do: put, Key: kept, Value: o.Value, Begin: began, End: ended})
			}
			return nil
		})
	}
	if !keep {
		p.do(op{Do: other, Key: name}, func(*op) error { return p.honeyant("snapshot", "rm", name, "--yes") })
	}
	p.rest(2 * time.Second)
}

func writeAndRemove(p *program) {
	if key := p.key(p.Machine, unique()); p.replace(key) {
		p.do(op{Do: other, Key: key}, func(*op) error { return os.Remove(p.path(key)) })
	}
	p.rest(time.Second)
}

// auditTrash restores some files. The history then knows what they must hold.
func auditTrash(p *program) {
	if p.wasFull() {
		return // the trash has given way
	}
	keys := p.changed()
	p.chance.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	for _, key := range keys[:min(8, len(keys))] {
		if !exists(p.path(key)) {
			if err := p.honeyant("restore", p.path(key)); err != nil {
				fmt.Println(err) // right if the file was never written
			}
		}
		p.getFile(key)
	}
}
