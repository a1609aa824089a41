package sim

// An image that starts beside its original is a machine of its own, which only claims the same ID.
// So it is not among Hosts, and the network knows it by another number.

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/disk"
)

// firstClone is above the ID of any member.
const firstClone = 200

// Clone returns a new machine, not started, whose disk is an image of h.
func (h *Host) Clone(i Image) *Host {
	c := h.c
	c.clones++
	link := honeyant.NodeID(firstClone + c.clones)
	clone := &Host{ID: h.ID, Addr: fmt.Sprintf("10.0.1.%d:7268", c.clones), c: c, link: link, stores: h.stores, Disk: newDisk(c.path(link, 0)), pause: new(pause)}
	clone.PutBack(i, true)
	cfg, err := config.Load(clone.dir)
	c.check(err)
	cfg.Listen = clone.Addr
	c.check(config.Write(clone.dir, cfg))
	c.World.Hide(link, cfg.Advertise == honeyant.NAT)
	c.TB.Cleanup(func() { _ = clone.stop() }) // a refused one cannot store what it holds
	return clone
}

// Link returns the machine's number in Cluster.World: its ID, unless it is a clone.
func (h *Host) Link() honeyant.NodeID { return h.link }

// Delete ends a clone as a provider does: nobody hears from it again.
func (h *Host) Delete() {
	h.dead.Store(true)
	h.c.World.PowerOff(h.link)
	h.fall(false)
}

// CopiedStore is the path that CopyStore fills.
const CopiedStore = "/mnt/copy"

// CopyStore copies the store of a stopped node to a second disk.
func (h *Host) CopyStore() {
	h.Disk.mu.Lock()
	defer h.Disk.mu.Unlock()
	h.copied = h.Disk.chunks.Kill()
}

func (h *Host) store(path string) (disk.FS, error) {
	if path == CopiedStore {
		return h.copied, nil
	}
	return h.Disk.Chunks(), nil
}

// instance stands for the number of a boot.
func (h *Host) instance(string) uint64 { return uint64(h.link)<<32 | h.boots.Load() }

// JoinAnew makes a refused clone a new member, as `honeyant join` does, and starts it.
func (h *Host) JoinAnew() {
	c := h.c
	c.TB.Helper()
	aside, err := daemon.SetAsideClone(h.dir)
	c.check(err)
	if len(aside) == 0 {
		c.TB.Fatal("nothing was set aside")
	}
	var join api.Join
	c.check(c.Leader().Command("token.create", api.TokenRequest{}, &join))
	h.ID = honeyant.NodeID(len(c.hosts) + 1)
	h.link, h.Disk = h.ID, newDisk(h.dir) // the disks in memory are beyond SetAsideClone
	c.hosts[h.ID] = h
	c.check(h.join(join))
	c.Start(h.ID)
}
