// Package kvtest holds the suite that every kv.DB passes, and a kv.DB in memory that
// passes it too, for tests of packages above.
package kvtest

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"

	"github.com/RaduBerinde/btreemap"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

type tree = btreemap.BTreeMap[[]byte, []byte]

// Mem is a kv.DB in memory. Safe for concurrent use.
type Mem struct {
	file   string       // what Flush writes; "" if nothing
	mu     sync.RWMutex // guards all below
	tree   *tree
	closed bool
}

// NewMem is an empty database that is never written to disk; Checkpoint still writes.
func NewMem() kv.DB { return newMem("") }

func newMem(file string) *Mem {
	return &Mem{file: file, tree: btreemap.New[[]byte, []byte](16, bytes.Compare)}
}

// OpenMem is a database in memory that Flush and Close write to dir, and that starts with
// what is there, for instance a checkpoint.
func OpenMem(dir string) (*Mem, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	m := newMem(filepath.Join(dir, "mem.kv"))
	raw, err := os.ReadFile(m.file)
	if os.IsNotExist(err) {
		return m, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := kv.Decode(raw)
	if err != nil {
		return nil, err
	}
	return m, m.Apply(b)
}

// Apply implements kv.DB.
func (m *Mem) Apply(b *kv.Batch) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return honeyant.E("kvtest.Apply", honeyant.Unavailable, "", os.ErrClosed)
	}
	for _, c := range b.Changes() {
		if c.Delete {
			m.tree.Delete(c.Key)
			continue
		}
		m.tree.ReplaceOrInsert(bytes.Clone(c.Key), append([]byte{}, c.Value...))
	}
	return nil
}

// view returns the present moment, constant forever.
func (m *Mem) view() (*tree, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, honeyant.E("kvtest.Read", honeyant.Unavailable, "", os.ErrClosed)
	}
	return m.tree.Clone(), nil
}

// Get implements kv.Reader.
func (m *Mem) Get(key []byte) ([]byte, bool, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closed {
		return nil, false, honeyant.E("kvtest.Get", honeyant.Unavailable, "", os.ErrClosed)
	}
	_, value, ok := m.tree.Get(key)
	return bytes.Clone(value), ok, nil
}

// Scan implements kv.Reader.
func (m *Mem) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	t, err := m.view()
	if err != nil {
		return err
	}
	t.AscendFunc(btreemap.GE(lower), below(upper), fn)
	return nil
}

// ScanReverse implements kv.Reader.
func (m *Mem) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	t, err := m.view()
	if err != nil {
		return err
	}
	t.DescendFunc(below(upper), btreemap.GE(lower), fn)
	return nil
}

func below(upper []byte) btreemap.UpperBound[[]byte] {
	if upper == nil {
		return btreemap.Max[[]byte]()
	}
	return btreemap.LT(upper)
}

// Flush implements kv.DB.
func (m *Mem) Flush() error {
	if m.file == "" {
		return nil
	}
	return m.write(m.file)
}

func (m *Mem) write(file string) error {
	var b kv.Batch
	if err := m.Scan(nil, nil, func(k, v []byte) bool { b.Put(k, v); return true }); err != nil {
		return err
	}
	return os.WriteFile(file, wire.Marshal(b.Fields), 0o644)
}

// Checkpoint implements kv.DB; OpenMem opens the result.
func (m *Mem) Checkpoint(dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return honeyant.E("kvtest.Checkpoint", honeyant.Exist, dir, err)
	}
	return m.write(filepath.Join(dir, "mem.kv"))
}

// Close implements kv.DB.
func (m *Mem) Close() error {
	m.mu.RLock()
	closed := m.closed
	m.mu.RUnlock()
	if closed {
		return nil
	}
	err := m.Flush()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	return err
}
