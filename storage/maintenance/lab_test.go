package maintenance_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/storage/replica"
)

// hardware is what each machine of a lab has.
type hardware struct {
	link, disk float64       // bytes a second; the link has that in each direction
	seek, sync time.Duration // of the disk, which does one thing at a time
}

var (
	slowLinks = hardware{link: 12.5e6, disk: 250e6, seek: 50 * time.Microsecond, sync: time.Millisecond}
	slowDisks = hardware{link: 125e6, disk: 60e6, seek: time.Millisecond, sync: 5 * time.Millisecond}
)

const (
	labTrip   = time.Millisecond     // between two machines and back
	labCommit = 2 * time.Millisecond // for each entry of the log, one at a time
)

// lab is a rig whose machines run the real protocol for chunks, over simulated links and disks.
// The last machine leads.
type lab struct {
	*rig
	hw      hardware
	clients map[honeyant.NodeID]*replica.Client
	disks   map[honeyant.StoreID]*labStore
	current atomic.Pointer[honeyant.Map]
	room    int64 // of each store
}

func inLab(t *testing.T, n int, hw hardware, test func(*lab)) {
	run(t, n, func(r *rig) {
		l := &lab{rig: r, hw: hw, room: 1 << 40, clients: map[honeyant.NodeID]*replica.Client{}, disks: map[honeyant.StoreID]*labStore{}}
		world := memnet.New()
		ctx, cancel := context.WithCancel(context.Background())
		var servers sync.WaitGroup
		for i := 1; i <= n; i++ {
			id := honeyant.NodeID(i)
			network, store := world.Node(id, id.String()), &labStore{id: honeyant.StoreID(i), hw: hw, held: map[honeyant.ChunkID]chunk.Info{}}
			world.Limit(id, int(hw.link))
			for other := 1; other <= n; other++ {
				world.Delay(id, honeyant.NodeID(other), labTrip/2)
			}
			client := replica.New(replica.Options{Network: network, Map: l.current.Load, Local: store, Self: id, Streams: 8})
			l.clients[id], l.disks[store.id], r.o.Chunks = client, store, client
			listener := network.Listen(rpc.ProtoChunk)
			servers.Go(func() { _ = replica.NewServer(client).Serve(ctx, listener) })
		}
		l.publish()
		r.o.Map = l.current.Load
		defer func() {
			r.stop()
			cancel()
			servers.Wait()
			for _, c := range l.clients {
				c.Close()
			}
		}()
		test(l)
	})
}

// publish makes a new map, as heartbeats do.
func (l *lab) publish() {
	m := l.theMap()
	m.FeatureLevel = uint32(wire.Newest)
	for i := range m.Nodes {
		m.Nodes[i].Address = m.Nodes[i].ID.String()
	}
	for i := range m.Stores {
		s := &m.Stores[i]
		s.Capacity, s.Used = l.room, l.disks[s.ID].used.Load()
		s.Available = s.Capacity - s.Used
	}
	l.current.Store(m)
	if l.jobs != nil {
		l.jobs.MapChanged()
	}
}

// zeros is the content of all chunks.
var zeros = make([]byte, honeyant.ChunkSize)

// fill writes n chunks to the stores that choose picks.
func (l *lab) fill(n int, size uint32, choose func() []honeyant.StoreID) (refs []honeyant.ChunkRef) {
	commit := &meta.Commit{Volume: 1, Ino: l.ino}
	for i := range n {
		l.next++
		ref := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, l.next)}
		ref.Sum = chunk.SumOf(ref.ID, zeros[:size])
		for _, s := range choose() {
			ref.Replicas = append(ref.Replicas, honeyant.Replica{Store: s, Generation: l.disks[s].put(ref.ID, ref.Sum)})
		}
		refs, commit.Chunks = append(refs, ref), append(commit.Chunks, ref)
		commit.Extents = append(commit.Extents, honeyant.Extent{Offset: l.next * honeyant.ChunkSize, Length: size, Chunk: ref.ID})
		if len(commit.Chunks) == 200 || i == n-1 {
			l.ok(commit)
			commit = &meta.Commit{Volume: 1, Ino: l.ino}
		}
	}
	return refs
}

// withFirst places two copies as writers do, but only those that use machine 1. Any few results
// have the shares of many.
func (l *lab) withFirst() func() []honeyant.StoreID {
	m, random := l.current.Load(), rand.New(rand.NewPCG(1, 2))
	var partners []honeyant.StoreID
	for len(partners) < 2000 {
		if on, _ := placement.Choose(m, honeyant.Policy{}, 2, placement.Options{Rand: random.Uint64}); slices.Contains(on, 1) {
			partners = append(partners, slices.Max(on))
		}
	}
	slices.Sort(partners)
	at := 0
	return func() []honeyant.StoreID {
		at = (at + 1237) % len(partners) // near the golden section
		return []honeyant.StoreID{1, partners[at]}
	}
}

// begin starts the jobs with a log and a quorum that take time, and waits for their first count.
func (l *lab) begin() {
	l.log.SetBefore(func() { time.Sleep(labCommit) })
	l.log.SetVerify(func(context.Context) error { time.Sleep(labTrip); return nil })
	l.o.Steer = only("heal", "balance")
	l.publish()
	l.start()
	l.eventually("the first count", time.Minute, func() bool { return l.jobs.State().Scanned })
}

// lose has machine 1 go out.
func (l *lab) lose() {
	l.set(1, honeyant.NodeOut)
	l.publish()
}

// until returns how long it takes until ok holds.
func (l *lab) until(ok func() bool) time.Duration {
	l.t.Helper()
	began := time.Now()
	for !ok() {
		if time.Sleep(5 * time.Millisecond); time.Since(began) > 10*time.Minute {
			l.t.Fatalf("no end: %+v", l.jobs.State())
		}
	}
	return time.Since(began)
}

// repaired reports whether every chunk has its copies under the present map.
func (l *lab) repaired() bool {
	st := l.jobs.State()
	return st.Short+st.Pending == 0 && st.Current(l.current.Load())
}

// queue is something that serves one at a time.
type queue struct {
	mu   sync.Mutex
	free time.Time
}

func (q *queue) serve(d time.Duration) {
	q.mu.Lock()
	q.free = time.Now().Add(max(0, time.Until(q.free)) + d)
	left := time.Until(q.free)
	q.mu.Unlock()
	time.Sleep(left)
}

func lasting(bytes, perSecond float64) time.Duration {
	return time.Duration(bytes / perSecond * float64(time.Second))
}

// labStore is a store of chunks of zeros. Commits and deletes that wait together share a sync, as
// in package chunk.
type labStore struct {
	replica.ChunkStore // what no test calls
	id                 honeyant.StoreID
	hw                 hardware
	disk, downlink     queue
	used, syncs        atomic.Int64

	mu      sync.Mutex // guards what follows
	held    map[honeyant.ChunkID]chunk.Info
	gen     honeyant.Generation
	next    chan struct{} // the sync that has not begun
	syncing bool
}

func (s *labStore) Store(id honeyant.StoreID) (replica.ChunkStore, bool) { return s, id == s.id }
func (s *labStore) Incarnation() uint32                                  { return 1 }

func (s *labStore) put(id honeyant.ChunkID, sum honeyant.ChunkSum) honeyant.Generation {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, there := s.held[id]; !there {
		s.gen++
		s.held[id] = chunk.Info{ID: id, Generation: s.gen, Sum: sum}
		s.used.Add(int64(sum.Length))
	}
	return s.held[id].Generation
}

func (s *labStore) all() map[honeyant.ChunkID]chunk.Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.held)
}

func (s *labStore) Stat(id honeyant.ChunkID, gen honeyant.Generation) (chunk.Info, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if info := s.held[id]; info.Generation == gen {
		return info, nil
	}
	return chunk.Info{}, honeyant.E("lab", honeyant.NotExist, fmt.Sprint(id), nil)
}

// read takes the time for some bytes of a chunk.
func (s *labStore) read(off uint32, n int) {
	d := lasting(float64(n), s.hw.disk)
	if off == 0 {
		d += s.hw.seek
	}
	s.disk.serve(d)
}

func (s *labStore) ReadFrames(id honeyant.ChunkID, gen honeyant.Generation, first uint32, p []byte) (r chunk.FrameRange, _ error) {
	info, err := s.Stat(id, gen)
	if err != nil {
		return r, err
	}
	r.N = min(len(p), int(info.Sum.Length-first*honeyant.FrameSize))
	clear(p[:r.N])
	for at := 0; at < r.N; at += honeyant.FrameSize {
		r.CRCs = append(r.CRCs, chunk.FrameCRC(id, first+uint32(len(r.CRCs)), p[at:min(r.N, at+honeyant.FrameSize)]))
	}
	s.read(first, r.N)
	return r, nil
}

func (s *labStore) Verify(_ context.Context, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error) {
	info, err := s.Stat(id, gen)
	for off, step := uint32(0), uint32(256<<10); off < info.Sum.Length; off += step {
		s.read(off, int(min(step, info.Sum.Length-off)))
	}
	return info.Sum, err
}

func (s *labStore) Delete(_ context.Context, id honeyant.ChunkID, gen honeyant.Generation) error {
	if info, err := s.Stat(id, gen); err == nil {
		s.mu.Lock()
		delete(s.held, id)
		s.mu.Unlock()
		s.used.Add(-int64(info.Sum.Length))
		s.sync()
	}
	return nil
}

func (s *labStore) sync() {
	s.mu.Lock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	done := s.next
	if !s.syncing {
		s.syncing = true
		go s.syncRounds()
	}
	s.mu.Unlock()
	<-done
}

func (s *labStore) syncRounds() {
	for {
		s.mu.Lock()
		done := s.next
		s.next, s.syncing = nil, done != nil
		s.mu.Unlock()
		if done == nil {
			return
		}
		s.syncs.Add(1)
		s.disk.serve(s.hw.sync)
		close(done)
	}
}

func (s *labStore) Create(id honeyant.ChunkID, _ uint32) (replica.Writer, error) {
	return &labWriter{s: s, id: id}, nil
}

type labWriter struct {
	s    *labStore
	id   honeyant.ChunkID
	size int
}

func (w *labWriter) Write(p []byte) (int, error) {
	w.s.downlink.serve(lasting(float64(len(p)), w.s.hw.link))
	w.size += len(p)
	return len(p), nil
}

func (w *labWriter) WriteFrame(p []byte, _ uint32) error {
	_, err := w.Write(p)
	return err
}

func (w *labWriter) Commit(context.Context) (honeyant.Generation, honeyant.ChunkSum, error) {
	w.s.disk.serve(lasting(float64(w.size), w.s.hw.disk))
	w.s.sync()
	sum := chunk.SumOf(w.id, zeros[:w.size])
	return w.s.put(w.id, sum), sum, nil
}

func (*labWriter) Abort() {}
