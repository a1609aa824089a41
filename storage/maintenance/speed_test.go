package maintenance_test

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/replica"
)

const small = 8 << 10

// allowed returns the least time in which the machines but the first can copy refs: each source
// must send its chunks, and the disks together must read, write and read back each one.
func (l *lab) allowed(refs []honeyant.ChunkRef) (least time.Duration) {
	sends := map[honeyant.StoreID]time.Duration{}
	reads := map[honeyant.StoreID]time.Duration{}
	var disks time.Duration
	for _, ref := range refs {
		size := float64(ref.Sum.Length)
		disks += 3*lasting(size, l.hw.disk) + 2*l.hw.seek + l.hw.sync/replica.MaxBatch
		for _, r := range ref.Replicas {
			if r.Store != 1 {
				sends[r.Store] += lasting(size, l.hw.link)
				reads[r.Store] += lasting(size, l.hw.disk) + l.hw.seek
				least = max(least, sends[r.Store], reads[r.Store])
			}
		}
	}
	return max(least, disks/time.Duration(len(l.disks)-1))
}

// A lost machine is replaced at 0.7 of what links and disks allow, and more machines are faster.
func TestRepairUsesTheWholeColony(t *testing.T) {
	for name, hw := range map[string]hardware{"slow links": slowLinks, "slow disks": slowDisks} {
		for size, n := range map[uint32]int{honeyant.ChunkSize: 40, small: 600} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				if scaletest.Full() {
					n *= 10
				}
				rate := map[int]float64{}
				for _, machines := range []int{3, 6} {
					inLab(t, machines, hw, func(l *lab) {
						refs := l.fill(n*machines, size, l.withFirst())
						l.begin()
						commits := len(l.log.Log())
						l.lose()
						took := l.until(l.repaired)
						var syncs int64
						for _, d := range l.disks {
							syncs += d.syncs.Load()
						}
						chunks, part := float64(len(refs)), float64(l.allowed(refs))/float64(took)
						rate[machines], commits = chunks/took.Seconds(), len(l.log.Log())-commits
						t.Logf("%d machines: %.0f chunks and %.1f MB a second, %.2f of the limit; a chunk costs %.2f commits and %.2f syncs",
							machines, rate[machines], rate[machines]*float64(size)/1e6, part, float64(commits)/chunks, float64(syncs)/chunks)
						if part < 0.7 {
							t.Errorf("%d machines reach %.2f of the limit", machines, part)
						}
						if size == small && (commits > len(refs)/2 || syncs > int64(len(refs))/4) {
							t.Errorf("%d commits and %d syncs for %d chunks", commits, syncs, len(refs))
						}
						l.mustHold()
					})
				}
				if rate[6] < 1.5*rate[3] {
					t.Errorf("six machines repair %.2f times as fast as three", rate[6]/rate[3])
				}
			})
		}
	}
}

// mustHold fails unless the stores hold exactly what the metadata list.
func (l *lab) mustHold() {
	l.t.Helper()
	held := map[honeyant.StoreID]int{}
	for list, eof := (&meta.ListChunks{Volume: 1}), false; !eof; {
		page := l.ok(list).(*meta.ChunksReply)
		for _, c := range page.Chunks {
			for _, r := range c.Replicas {
				if _, err := l.disks[r.Store].Stat(c.ID, r.Generation); err != nil || r.Dropping {
					l.t.Fatalf("%+v: %v", r, err)
				}
				held[r.Store]++
			}
			list.After = c.ID
		}
		eof = page.EOF
	}
	for id, d := range l.disks {
		if n := len(d.all()); n != held[id] {
			l.t.Errorf("%v holds %d chunks, and %d are listed", id, n, held[id])
		}
	}
}

// worstEstimate waits for done, and returns by how much State.ETA was wrong at most, as a part of
// the time that was left. It leaves out the first and the last third of the time.
func (r *rig) worstEstimate(every time.Duration, done func() bool) (worst float64) {
	var told []time.Duration
	for ; !done(); time.Sleep(every) {
		if told = append(told, r.jobs.State().ETA); len(told) > 10_000 {
			r.t.Fatalf("no end: %+v", r.jobs.State())
		}
	}
	for i := len(told) / 3; i < len(told)*2/3; i++ {
		worst = max(worst, math.Abs(float64(told[i])/float64(every)/float64(len(told)-i)-1))
	}
	r.t.Logf("%v in all; wrong by %.2f at most", every*time.Duration(len(told)), worst)
	return worst
}

func TestEstimateOfARepair(t *testing.T) {
	inLab(t, 6, slowDisks, func(l *lab) {
		on := l.withFirst()
		for range 50 {
			l.fill(20, 64<<10, on)
			l.fill(100, small, on)
		}
		l.begin()
		l.lose()
		if l.worstEstimate(10*time.Millisecond, l.repaired) > 0.35 {
			t.Error("the estimate is wrong")
		}
	})
}

// The estimate includes the rests.
func TestEstimateOfADrain(t *testing.T) {
	run(t, 3, func(r *rig) {
		for range 150 {
			r.write(1, 2)
		}
		r.o.Chunks = slowCopies{r.o.Chunks}
		r.ok(&meta.UpdateStore{ID: 1, State: honeyant.StoreDraining})
		r.start()
		if r.worstEstimate(time.Second, func() bool { return r.stores.count(1) == 0 }) > 0.15 {
			t.Error("the estimate is wrong")
		}
	})
}

// A program that reads ahead from a machine which sends copies keeps a quarter of its speed, and a
// small synced write waits 150 ms longer at most.
func TestProgramsKeepTheirShare(t *testing.T) {
	for name, hw := range map[string]hardware{"slow links": slowLinks, "slow disks": slowDisks} {
		for size, n := range map[uint32]int{honeyant.ChunkSize: 60, small: 3000} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				inLab(t, 3, hw, func(l *lab) {
					file := l.fill(1, honeyant.ChunkSize, func() []honeyant.StoreID { return []honeyant.StoreID{2, 3} })[0]
					file.Replicas = file.Replicas[:1]
					l.fill(n, size, l.withFirst())
					l.begin()
					alone, before := l.program(file)
					l.lose()
					time.Sleep(200 * time.Millisecond)
					beside, write := l.program(file)
					t.Logf("reads keep %.2f of their speed; a synced write takes %v, before %v", beside/alone, write, before)
					if l.repaired() || beside < alone/4 || write > before+150*time.Millisecond {
						t.Errorf("%d copies are left", l.jobs.State().Pending)
					}
				})
			})
		}
	}
}

// program runs on machine 3 for half a second. It returns the bytes that it has read with four
// requests at a time, and the mean time of its small writes.
func (l *lab) program(file honeyant.ChunkRef) (read float64, write time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second/2)
	defer cancel()
	var readers sync.WaitGroup
	var bytes atomic.Int64
	began := time.Now()
	for range 4 {
		readers.Go(func() {
			for p := make([]byte, 512<<10); ctx.Err() == nil; bytes.Add(int64(len(p))) {
				if err := l.clients[3].Read(l.t.Context(), file, p, 0); err != nil {
					l.t.Error(err)
				}
			}
		})
	}
	writes := 0
	for ; ctx.Err() == nil; writes++ {
		l.next++
		if _, err := l.clients[3].Write(l.t.Context(), honeyant.NewChunkID(1, 0, l.next), zeros[:100], []honeyant.StoreID{2}, nil); err != nil {
			l.t.Fatal(err)
		}
	}
	write = time.Since(began) / time.Duration(writes)
	readers.Wait()
	return float64(bytes.Load()) / time.Since(began).Seconds(), write
}

// At full pace, a new machine fills at 0.7 of its link, and a drain uses the links of all.
func TestMovesUseTheLinks(t *testing.T) {
	const n, size = 2400, 256 << 10 // many batches: the first and the last cost half a second
	inLab(t, 4, slowLinks, func(l *lab) {
		l.fill(n, size, func() []honeyant.StoreID {
			return []honeyant.StoreID{honeyant.StoreID(1 + l.next%3), honeyant.StoreID(1 + (l.next+1)%3)}
		})
		l.room = 640 << 20
		l.begin()
		l.jobs.Workers().SetPace("balance", 0)
		l.jobs.Workers().Wake("balance")
		const most = 2 * n * size / 4 * 0.9
		took := l.until(func() bool { l.publish(); return float64(l.disks[4].used.Load()) > most })
		if part := float64(lasting(most, l.hw.link)) / float64(took); part < 0.7 {
			t.Errorf("the new machine receives %.2f of its link", part)
		}
		l.jobs.Workers().Pause("balance")
		time.Sleep(10 * time.Second)
		held := float64(l.disks[1].used.Load())
		l.room = 4 << 30
		l.ok(&meta.UpdateStore{ID: 1, State: honeyant.StoreDraining})
		l.publish()
		took = l.until(func() bool { return l.repaired() && l.jobs.State().Draining[1] == 0 })
		if part := float64(lasting(held/3, l.hw.link)) / float64(took); part < 0.7 {
			t.Errorf("a drain reaches %.2f of three links", part)
		}
		l.mustHold()
	})
}
