package years

import (
	"math"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

func (b *business) backups() (all []api.BackupStatus) {
	b.must(b.c.Leader().Command("backup.ls", nil, &all))
	return all
}

// storedBytes returns what the stores occupy, less the backups of the metadata.
func (b *business) storedBytes() (used int) {
	for _, h := range b.c.Hosts() {
		used += int(h.Disk.Chunks().Used())
	}
	for _, one := range b.backups() {
		used -= int(one.Bytes) * one.Copies
	}
	return used
}

// idle returns the bytes that the machines send, and those that they allocate, while nobody works.
// Allocations stand in for processor time, which the host's load would change.
func (b *business) idle(span time.Duration) (sent, allocated float64) {
	var bytes atomic.Int64
	for _, from := range b.c.Hosts() {
		for _, to := range b.c.Hosts() {
			b.c.World.Tap(from.ID, to.ID, func(_ rpc.Proto, data []byte) []byte {
				bytes.Add(int64(len(data)))
				return data
			})
		}
	}
	_, before := daemonMemory()
	sim.Sleep(span)
	_, after := daemonMemory()
	b.c.Heal()
	return float64(bytes.Load()), after - before
}

// seek is what a hard disk takes to open or read.
const seek = 10 * time.Millisecond

// startAfterPowerCut returns how long a machine with a hard disk takes to start.
func (b *business) startAfterPowerCut(id honeyant.NodeID) time.Duration {
	b.c.PowerOff(id)
	store := b.c.Host(id).Disk.Chunks()
	opens, reads := store.Inject(disk.Fault{Op: disk.OpOpen, Delay: seek}), store.Inject(disk.Fault{Op: disk.OpRead, Delay: seek})
	began := time.Now()
	b.c.Start(id)
	took := time.Since(began)
	opens()
	reads()
	b.recover()
	return took
}

// metadataBytes returns the size of all keys and values. It stops the machines.
func (b *business) metadataBytes() (sum int) {
	b.must(b.c.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
	b.c.PowerOff(1, 2, 3)
	b.must(b.c.Host(1).ReadBackup(func(key, value []byte) error {
		sum += len(key) + len(value)
		return nil
	}))
	return sum
}

const sampleEvery = 64 << 10

func init() { runtime.MemProfileRate = sampleEvery }

// daemonMemory estimates the daemons' live heap, and all that they have allocated.
func daemonMemory() (live, allocated float64) {
	for range 3 { // the profile lags by two cycles
		runtime.GC()
	}
	n, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, 2*n)
	n, _ = runtime.MemProfile(records, true)
	for _, r := range records[:n] {
		if r.AllocObjects > 0 && counts(r.Stack()) {
			sampled := 1 - math.Exp(-float64(r.AllocBytes)/float64(r.AllocObjects)/sampleEvery)
			live += float64(r.InUseBytes()) / sampled
			allocated += float64(r.AllocBytes) / sampled
		}
	}
	return live, allocated
}

// counts leaves out the simulated disks and this test. It also leaves out the verifier of the
// metadata: that keeps a fixed mean rate, but works in bursts that an hour may have or miss.
func counts(stack []uintptr) bool {
	var names []string
	for frames, more := runtime.CallersFrames(stack), true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); strings.HasPrefix(f.Function, "github.com/") {
			names = append(names, f.Function)
		}
	}
	if len(names) == 0 || slices.Contains(names, "github.com/honeyant/honeyant/internal/kv/pebblekv.verifyTable") {
		return false
	}
	owner, _, _ := strings.Cut(path.Base(names[0]), ".")
	isPebbleDisk := owner == "vfs" && strings.Contains(names[0], "/pebble/")
	return owner != "disk" && !isPebbleDisk && owner != "years"
}
