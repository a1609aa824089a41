// This file sets OOM scores so that each process of an application counts as if it held the memory
// of all. Otherwise an application of many small processes would outlive its neighbours.

package isolation

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// mostScore is the kernel's limit.
const mostScore = 1000

// Tenant says how the processes of an application are known.
type Tenant struct {
	App   string
	UID   uint32 // of its own user, or 0
	Roots []int  // the first processes of its containers
}

// Usage is what an application has on a machine.
type Usage struct {
	App       string
	Bytes     int64
	Processes []int
}

// process is what Measure needs of one.
type process struct {
	pid, parent int
	uid         uint32
	bytes       int64
}

// Measure returns the holdings of applications, in their order.
func Measure(tenants []Tenant) []Usage {
	pids, _ := proc.All() // then nobody holds anything
	var all []process
	for _, pid := range pids {
		p := proc.Of(pid)
		owner := p.Owner()
		if spec.IsOwnUser(owner) && isBuilding(p) { // its memory must not count against the live release
			continue
		}
		status := p.Status()
		// Mapped files can be dropped, and shared memory would count once for each process.
		kib := int64(status.Number("RssAnon", 10) + status.Number("VmSwap", 10))
		all = append(all, process{pid, int(status.Number("PPid", 10)), owner, kib << 10})
	}
	return sumUsage(tenants, all)
}

func sumUsage(tenants []Tenant, all []process) (held []Usage) {
	children := map[int][]process{}
	for _, p := range all {
		children[p.parent] = append(children[p.parent], p)
	}
	for _, t := range tenants {
		var own []process
		for _, p := range all {
			if t.UID != 0 && p.uid == t.UID || slices.Contains(t.Roots, p.pid) {
				own = append(own, p)
			}
		}
		for i := 0; t.UID == 0 && i < len(own); i++ {
			own = append(own, children[own[i].pid]...)
			delete(children, own[i].pid)
		}
		h := Usage{App: t.App}
		for _, p := range own {
			h.Bytes += p.bytes
			h.Processes = append(h.Processes, p.pid)
		}
		held = append(held, h)
	}
	return held
}

// Rank gives the processes their score, which their children inherit. total is the machine's
// memory. A process that a person has protected by a negative score keeps that.
func (h *Usage) Rank(total int64) {
	score := int(min(Score+h.Bytes*mostScore/total, mostScore))
	for _, pid := range h.Processes {
		text, _ := os.ReadFile(proc.Of(pid).KillScore()) // then it has ended
		old, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err == nil && old >= 0 && old != score {
			setScore(proc.Of(pid), score)
		}
	}
}
