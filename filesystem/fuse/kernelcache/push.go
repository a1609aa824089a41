package kernelcache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// A program that reads 4 KiB at random offsets causes requests for 4 KiB. But the network transfers
// the whole frame, the unit of checksums. The rest of the frame is pushed into the kernel's pages,
// so that later reads in it need no request.
//
// A push overwrites whatever the kernel has, so it must never be stale. The data is read after
// checking the file's lease. It is pushed only if the file has not been recalled, refreshed or
// opened since, is not open for writing, and is not being truncated. Those events wait for pushes
// in progress.

type pushes struct {
	all     busy
	blocked [Slots]uint64 // catalog.gen; reads that began before it must not push
	late    uint64        // counts the waits for a push that timed out
}

// MayPush reports whether a push is likely to be allowed, so that reading the whole frame is
// worthwhile.
func (c *Cache) MayPush(ino honeyant.Ino, lease Lease) bool {
	c.mu.Lock()
	written := c.of[ino] != nil && c.of[ino].writers > 0
	c.mu.Unlock()
	return c.attrsOn.Load() && (!written || !c.does(refusePushesToWriters)) && lease() >= minTimeout && c.mayCache(ino)
}

// Push offers the kernel data that starts at off. It omits the range from skip to upto, which a
// program is waiting for. since is the Generation before MayPush. Run the plan in the background.
func (c *catalog) Push(ino honeyant.Ino, since, off uint64, data []byte, skip, upto uint64) Plan {
	return func(do Do) error {
		c.mu.Lock()
		in, late := c.of[ino], c.pushes.late
		stale := max(c.invalidated[ofAttrs].gen[Slot(ino)], c.pushes.blocked[Slot(ino)]) > since && c.does(refuseLatePushes)
		if !c.attrsOn.Load() || in == nil || stale || in.writers > 0 && c.does(refusePushesToWriters) {
			c.mu.Unlock()
			return nil
		}
		in.pushing.begin()
		c.pushes.all.begin()
		c.mu.Unlock()
		for _, part := range [][2]uint64{{off, skip}, {upto, off + uint64(len(data))}} {
			if from, to := (part[0]+pageSize-1)/pageSize*pageSize, part[1]/pageSize*pageSize; from < to {
				// After a failure the kernel just reads the pages.
				_ = do(Action{Op: PushPages, Ino: ino, Off: from, Data: data[from-off : to-off]})
			}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if late != c.pushes.late && c.does(dropLatePushes) {
			c.mu.Unlock()
			_ = do(Action{Op: DropPages, Ino: ino, Off: off, Size: uint64(len(data))})
			c.mu.Lock()
		}
		in.pushing.end()
		c.pushes.all.end()
		c.remove(ino, in)
		return nil
	}
}

// awaitPushes waits until no push is in progress for inos. nil means all inodes. After
// NotifyDeadline it gives up, and the late pushes drop their own pages when they finish.
func (c *catalog) awaitPushes(do Do, inos []honeyant.Ino) {
	var waits []<-chan struct{}
	c.mu.Lock()
	if inos == nil {
		waits = append(waits, c.pushes.all.ended())
	}
	for _, ino := range inos {
		if in := c.of[ino]; in != nil && in.pushing.n > 0 {
			waits = append(waits, in.pushing.ended())
		}
	}
	c.mu.Unlock()
	began := syncx.NowInstant()
	for _, done := range waits {
		if c.does(awaitPushes) && do.wait(done, max(1, NotifyDeadline-began.Age())) != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.pushes.late++
			return
		}
	}
}

// blockPushes stops earlier reads from pushing, and waits for the pushes in progress. It adds to
// the writers, who forbid later ones too.
func (c *catalog) blockPushes(ino honeyant.Ino, writers int) Plan {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gen++
	c.pushes.blocked[Slot(ino)] = c.gen
	in := c.record(ino)
	in.writers += writers
	c.remove(ino, in)
	if in.pushing.n == 0 {
		return nil
	}
	return func(do Do) error {
		c.awaitPushes(do, []honeyant.Ino{ino})
		return nil
	}
}

func (c *catalog) endWriter(ino honeyant.Ino) {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := c.of[ino]
	in.writers--
	c.remove(ino, in)
}

// Writing reports whether a file is open for writing, and returns its State.Changes if it is.
func (c *Cache) Writing(ino honeyant.Ino) (changes uint64, open bool) {
	c.with(ino, func(f *openFile) {
		c.mu.Lock()
		open = c.of[ino].writers > 0
		c.mu.Unlock()
		if open {
			changes = f.file.State().Changes
		}
	})
	return changes, open
}
