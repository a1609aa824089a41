package backup_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
)

// colony is a real database with made-up files, and stores that are maps. It counts what is done.
// Its last store is in the far zone.
type colony struct {
	t       *testing.T
	rand    *rand.Rand
	fs      vfs.FS
	dir     string
	db      kv.DB
	watcher backup.Watcher
	o       backup.Options
	maker   *backup.Maker
	jobs    *worker.Group
	files   uint64
	copies  int
	meddle  func()   // runs just before and after each checkpoint
	copied  [32]byte // digest of the last one, if digests is set
	digests bool

	mu     sync.Mutex // guards the rest
	stores []memStore
	down   honeyant.StoreID
	tight  bool
	budget int // steps until everything fails; negative: never
	serial honeyant.Generation
	costs
}

type costs struct{ keys, written, read, verified int }

var osaka = honeyant.FarPlace{Zone: "osaka"}

func inColony(t *testing.T, near int, test func(*colony)) {
	synctest.Test(t, func(t *testing.T) {
		c := &colony{t: t, rand: rand.New(rand.NewPCG(1, 1)), fs: vfs.NewMem(), budget: -1, meddle: func() {}}
		if scaletest.Full() {
			c.fs, c.dir = vfs.Default, t.TempDir()+"/"
		}
		db, err := pebblekv.Open(c.dir+"live", c.options())
		c.must(err)
		c.db = c.watcher.Wrap(db)
		metatest.Found(t, c, "c0ffee", near+1, 1<<40)
		metatest.OK(t, c, meta.RaiseLevel(wire.Newest))
		for range near + 1 {
			c.stores = append(c.stores, memStore{})
		}
		c.o = backup.Options{Meta: c, Chunks: c, Map: c.colonyMap, Copy: c.copy, Watcher: &c.watcher, PartSize: 4096,
			Tight: func() bool { return locked(c, &c.tight) }}
		defer func() {
			c.resign()
			if len(c.checkpoints()) > 0 {
				t.Errorf("checkpoints are left: %q", c.checkpoints())
			}
			db.Close()
		}()
		test(c)
	})
}

func locked[T any](c *colony, field *T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *field
}

func (c *colony) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *colony) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *colony) options() pebblekv.Options {
	return pebblekv.Options{FS: c.fs, Log: slog.New(slog.DiscardHandler)}
}

func (c *colony) far() honeyant.StoreID { return honeyant.StoreID(len(c.stores)) }

func (c *colony) checkpoints() []string {
	names, _ := c.fs.List(c.dir + "copies")
	return names
}

// lead replaces the leader.
func (c *colony) lead() {
	c.resign()
	c.maker, c.jobs = backup.NewMaker(c.o), &worker.Group{}
	job := c.maker.Job()
	job.Pace = 0
	c.must(c.jobs.Start(context.Background(), job))
}

func (c *colony) resign() {
	if c.jobs != nil {
		c.jobs.Close()
	}
	c.maker.Close()
}

func (c *colony) list() *backup.List {
	l, err := backup.Summary(context.Background(), c)
	c.must(err)
	return l
}

// hour waits for the next attempt, and returns its backup if it has made one.
func (c *colony) hour() *backup.Kept {
	last := c.list().Last
	for end := time.Now().Add(62 * time.Minute); c.list().Last == last && time.Now().Before(end); synctest.Wait() {
		time.Sleep(30 * time.Second)
	}
	time.Sleep(5 * time.Second)
	if k := c.list().Newest(); k != nil && k.Number > last {
		return k
	}
	return nil
}

// point makes a recovery point. Like a real one, it changes its copy of the state.
func (c *colony) point() error {
	return c.maker.MakePoint(context.Background(), backup.PointPlan{Place: osaka, Stores: []honeyant.StoreID{c.far()},
		Complete: func(_ context.Context, db kv.DB) (meta.FarScope, error) {
			return meta.FarScope{}, db.Apply(c.someChanges(1))
		},
		Made: func(context.Context, kv.DB) error { return nil }})
}

func (c *colony) bytes(n int) []byte {
	b := make([]byte, 0, n+8)
	for len(b) < n {
		b = binary.BigEndian.AppendUint64(b, c.rand.Uint64())
	}
	return b[:n]
}

func fileKeys(file uint64) [2][]byte {
	return [2][]byte{record.InoKey(record.TabInode, 1, honeyant.Ino(100+file)),
		record.DentryKey(1, honeyant.Ino(100+file/1000), fmt.Sprintf("%0*d", 1+file%40, file))}
}

// grow makes more files.
func (c *colony) grow(n int) {
	b := &kv.Batch{}
	for i := range n {
		for _, key := range fileKeys(c.files) {
			b.Put(key, c.bytes(24))
		}
		c.files++
		if b.Len() > 2000 || i == n-1 {
			c.set(func() { c.must(c.db.Apply(b)) })
			b = &kv.Batch{}
		}
	}
}

// someChanges puts or deletes keys all over the files.
func (c *colony) someChanges(n int) *kv.Batch {
	b := &kv.Batch{}
	for range n {
		if key := fileKeys(c.rand.Uint64N(c.files))[c.rand.IntN(2)]; c.rand.IntN(4) == 0 {
			b.Delete(key)
		} else {
			b.Put(key, c.bytes(c.rand.IntN(48)))
		}
	}
	return b
}

func (c *colony) change(n int) { c.set(func() { c.must(c.db.Apply(c.someChanges(n))) }) }

// step is called under the lock for all that can fail.
func (c *colony) step(store honeyant.StoreID) error {
	if c.budget == 0 || store != 0 && store == c.down {
		return honeyant.E("test", honeyant.Unavailable, "", nil)
	}
	c.budget--
	return nil
}

// Do implements meta.Doer.
func (c *colony) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	reply, changes, err := meta.Eval(c.db, meta.Env{Level: wire.Newest}, op)
	if err != nil || changes.Len() == 0 {
		return reply, err
	}
	if err := c.step(0); err != nil {
		return nil, err
	}
	c.written += changes.Size()
	return reply, c.db.Apply(changes)
}

func (c *colony) colonyMap() *honeyant.Map {
	r, err := meta.Do(context.Background(), c, &meta.ListNodes{})
	c.must(err)
	m := &r.Map
	for i := range m.Nodes {
		m.Nodes[i].State = honeyant.NodeUp
		if m.Stores[i].ID == locked(c, &c.down) {
			m.Nodes[i].State = honeyant.NodeDown
		}
		m.Stores[i].Available = m.Stores[i].Capacity
	}
	m.Nodes[len(m.Nodes)-1].Zone = osaka.Zone
	m.MarkFar([]honeyant.FarPlace{osaka})
	return m
}

// copied is a checkpoint that counts the keys that are read.
type copied struct {
	kv.DB
	c    *colony
	dir  string
	kept bool
}

func (c *colony) copy(use func(kv.Reader) error) error {
	c.copies++
	one := &copied{c: c, dir: fmt.Sprint(c.dir, "copies/", c.copies)}
	c.meddle()
	c.must(c.db.Checkpoint(one.dir))
	c.meddle()
	err := one.open(false, func(db kv.Reader) error {
		err := use(db)
		if c.digests {
			c.copied = digest(c.t, func(each func(key, value []byte) error) error {
				_, err := meta.Export(one.DB, each)
				return err
			})
		}
		return err
	})
	if !one.kept {
		one.Drop()
	}
	return err
}

func (d *copied) open(readOnly bool, use func(kv.Reader) error) (err error) {
	o := d.c.options()
	o.CacheBytes, o.MemtableBytes, o.Brief, o.ReadOnly = 1<<20, 256<<10, true, readOnly
	if d.DB, err = pebblekv.Open(d.dir, o); err != nil {
		return err
	}
	defer d.DB.Close()
	return use(d)
}

func (d *copied) Keep() backup.Saved                   { d.kept = true; return d }
func (d *copied) Read(use func(kv.Reader) error) error { return d.open(true, use) }
func (d *copied) Drop()                                { d.c.must(d.c.fs.RemoveAll(d.dir)) }

func (d *copied) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	n := 1
	defer d.c.set(func() { d.c.keys += n })
	return d.DB.Scan(lower, upper, func(key, value []byte) bool { n++; return fn(key, value) })
}

func digest(t *testing.T, read func(func(key, value []byte) error) error) [32]byte {
	t.Helper()
	sum := sha256.New()
	err := read(func(key, value []byte) error {
		sum.Write(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(len(key))), uint64(len(value))))
		sum.Write(key)
		sum.Write(value)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return [32]byte(sum.Sum(nil))
}

// wantRestores checks that a store alone gives back the last checkpoint.
func (c *colony) wantRestores(k *backup.Kept, store honeyant.StoreID) {
	c.t.Helper()
	f := backup.Find([]backup.Store{c.stores[store-1]})[0]
	if f.Number != k.Number || f.Missing > 0 || digest(c.t, f.Read) != c.copied {
		c.t.Fatalf("backup %d on %d: store %d restores another state, from backup %d", k.Number, k.Base, store, f.Number)
	}
}

type memChunk struct {
	chunk.Info
	data []byte
}

// memStore implements backup.Store.
type memStore map[honeyant.ChunkID]memChunk

func (s memStore) Bucket(n int) (all []chunk.Info) {
	if n == 0 {
		for _, c := range s {
			all = append(all, c.Info)
		}
	}
	return all
}

func (s memStore) ReadAt(id honeyant.ChunkID, gen honeyant.Generation, p []byte, off uint32) (int, error) {
	if s[id].Generation != gen {
		return 0, honeyant.E("test", honeyant.NotExist, id.String(), nil)
	}
	return copy(p, s[id].data[off:]), nil
}

func (c *colony) Write(_ context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID, _ func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ref, data := honeyant.ChunkRef{ID: id, Sum: honeyant.ChunkSum{Length: uint32(len(data)), CRC: crc32.ChecksumIEEE(data)}}, bytes.Clone(data)
	for _, store := range targets {
		if c.step(store) == nil {
			c.serial, c.written = c.serial+1<<40+1, c.written+len(data)
			c.stores[store-1][id] = memChunk{chunk.Info{ID: id, Generation: c.serial, Sum: ref.Sum}, data}
			ref.Replicas = append(ref.Replicas, honeyant.Replica{Store: store, Generation: c.serial})
		}
	}
	if len(ref.Replicas) == 0 {
		return ref, honeyant.E("test", honeyant.Unavailable, id.String(), nil)
	}
	return ref, nil
}

func (c *colony) Read(_ context.Context, ref honeyant.ChunkRef, p []byte, off uint32) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read += len(p)
	for _, r := range ref.Replicas {
		if err = c.step(r.Store); err == nil {
			if _, err = c.stores[r.Store-1].ReadAt(ref.ID, r.Generation, p, off); err == nil {
				break
			}
		}
	}
	return err
}

func (c *colony) Verify(_ context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held, err := c.stores[store-1][id], c.step(store)
	if err == nil {
		_, err = c.stores[store-1].ReadAt(id, gen, nil, 0)
	}
	c.verified += len(held.data)
	return held.Sum, err
}

func (c *colony) Delete(_ context.Context, store honeyant.StoreID, id honeyant.ChunkID, _ honeyant.Generation) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.step(store)
	if err == nil {
		delete(c.stores[store-1], id)
	}
	return err
}

// wantTidy checks that each chunk of the list is there, and with exact that nothing else is.
func (c *colony) wantTidy(exact bool) {
	c.t.Helper()
	list, err := backup.Load(context.Background(), c)
	c.must(err)
	for _, k := range list.All() {
		for _, ref := range k.Refs {
			if slices.ContainsFunc(ref.Replicas, func(r honeyant.Replica) bool { return c.stores[r.Store-1][ref.ID].Generation != r.Generation }) {
				c.t.Fatalf("a chunk of backup %d is missing", k.Number)
			}
		}
	}
	for _, s := range c.stores {
		for id := range s {
			if !list.Names(id) && (exact || !list.Garbage(id, 0)) {
				c.t.Fatalf("%v is left over", id)
			}
		}
	}
	prefix := meta.SettingKey("backups.")
	c.must(c.db.Scan(prefix, kv.PrefixEnd(prefix), func(key, _ []byte) bool {
		if !slices.ContainsFunc(list.All(), func(k backup.Kept) bool { return bytes.HasPrefix(key[len(prefix):], fmt.Append(nil, k.Number, ".")) }) {
			c.t.Errorf("the page %q is left over", key)
		}
		return true
	}))
}
