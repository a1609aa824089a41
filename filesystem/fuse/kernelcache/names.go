package kernelcache

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// A recall cannot expire a cached name. That notification needs the directory's lock, which a
// program may hold while it waits for this very recall.
//
// But the kernel checks a directory's permissions before it uses any name in it, and a recall does
// expire the directory's attributes. So it only marks the names as recalled. The next GETATTR of
// the directory waits until they are verified: each is unchanged, or has been expired, or has run
// out. Until then, neither the directory's attributes nor its names get a timeout (F16).

const (
	// nameTimeout and absenceTimeout bound that wait where no name can be expired. That is more
	// common for a missing name: programs that race to create one hold the directory's lock.
	nameTimeout    = 500 * time.Millisecond
	absenceTimeout = 100 * time.Millisecond
	// kernelTicks is how much later a timeout may end: two ticks of the slowest kernels.
	kernelTicks = 20 * time.Millisecond
	// Once a cached name has changed, its directory's names get no timeout until it has been quiet
	// for quietCalms times Config.Calm. Programs that share a queue would otherwise keep waiting.
	quietCalms = 20
)

// Name is a name in a directory.
type Name struct {
	Dir  honeyant.Ino
	Name string
}

// directory has the names that the kernel may have cached in one. catalog.mu guards it.
type directory struct {
	names map[string]*cachedName
	ends  syncx.Instant // all of them have run out by then

	recalled  bool   // a name may be wrong
	recalls   uint64 // counts the times that recalled was set
	verifying chan struct{}

	// The kernel locks the directory for each change, and corrects the name when it gets the reply.
	changing bool       // a change is in progress
	replaces bool       // that change concerns a cached name
	replaced entryReply // the reply to the last change of a cached name
}

type cachedName struct {
	ino   honeyant.Ino // 0 if the name is missing
	ends  syncx.Instant
	found entryReplies
}

func timeoutOf(ino honeyant.Ino) time.Duration {
	if ino == 0 {
		return absenceTimeout
	}
	return nameTimeout
}

func (d *directory) recall() {
	d.recalled = true
	d.recalls++
}

// cached returns a name that has not run out, or nil.
func (d *directory) cached(name string) *cachedName {
	if n := d.names[name]; n != nil && n.ends.Age() < 0 {
		return n
	}
	return nil
}

// directory returns the record of a directory's names, which it makes if need be. c.mu is held, as
// for setName, unverified and sweepNames.
func (c *catalog) directory(dir honeyant.Ino) *directory {
	in := c.add(dir, ofNames)
	if in.dir == nil {
		in.dir = &directory{names: map[string]*cachedName{}}
	}
	return in.dir
}

// setName replaces the record of a name. nil deletes it.
func (c *catalog) setName(d *directory, name string, n *cachedName) {
	c.names -= len(d.names)
	if n == nil {
		delete(d.names, name)
	} else {
		d.names[name] = n
		d.ends = max(d.ends, n.ends)
	}
	c.names += len(d.names)
}

// unverified returns the record of a directory in which the kernel may have a wrong name, or nil.
func (c *catalog) unverified(dir honeyant.Ino) *directory {
	in := c.of[dir]
	if in == nil || in.dir == nil || !in.dir.recalled {
		return nil
	}
	if in.dir.ends.Age() >= 0 {
		in.dir.recalled = false
		return nil
	}
	return in.dir
}

// sweepNames forgets the names that have run out, and reports whether the record is unused.
func (c *catalog) sweepNames(d *directory, now syncx.Instant) bool {
	c.names -= len(d.names)
	maps.DeleteFunc(d.names, func(_ string, n *cachedName) bool { return n.ends <= now })
	c.names += len(d.names)
	return d.ends <= now && !d.changing && d.verifying == nil
}

// CachesNames reports whether names can get timeouts.
func (c *catalog) CachesNames() bool { return c.namesOn.Load() }

// NameTimeout returns the timeout for a reply that a name leads to ino, or is missing if that is 0.
// An unknown thread gets none: nothing would show when the kernel has processed its reply.
func (c *catalog) NameTimeout(name Name, ino honeyant.Ino, from Request, lease Lease) time.Duration {
	if !c.namesOn.Load() || from.Thread == 0 {
		return 0
	}
	now := syncx.NowInstant()
	left := min(lease(), timeoutOf(ino))
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.namesOn.Load() || c.names >= maxCached || now < c.quietFrom[Slot(name.Dir)] {
		return 0
	}
	if !c.mayGrant(ofNames, name.Dir, from.Since, now, left) {
		return 0
	}
	d := c.directory(name.Dir)
	if d.changing {
		return 0
	}
	n := &cachedName{ino: ino, ends: now.Add(left + replyDelay)}
	if earlier := d.cached(name.Name); earlier != nil {
		n.ends = max(n.ends, earlier.ends)
		n.found = earlier.found
	}
	n.found = c.threads.add(n.found, entryReply{now, from.Thread})
	c.setName(d, name.Name, n)
	c.granted(ofNames, n.ends)
	return left
}

// EndNames stops giving names timeouts. Its plan ends when the kernel has none left. The next
// daemon knows nothing of them.
func (c *catalog) EndNames() Plan {
	c.namesOn.Store(false)
	return func(do Do) error {
		c.awaitTimeouts(do, ofNames)
		return nil
	}
}

// BeforeSearch is due before the reply to a GETATTR. After it, the kernel has no name in dir that
// was wrong when the request began. The reply must be an error if the plan fails.
func (c *catalog) BeforeSearch(dir honeyant.Ino) Plan {
	c.mu.Lock()
	d := c.unverified(dir)
	c.mu.Unlock()
	if d == nil || !c.does(verifyNames) {
		return nil
	}
	return func(do Do) error {
		joined, err := c.awaitVerification(do, dir)
		if joined && err == nil && c.does(verifyNamesAgain) { // that one may have begun too early
			_, err = c.awaitVerification(do, dir)
		}
		return err
	}
}

// awaitVerification starts a verification or joins the running one, and reports which. It waits
// only until the names have run out: the verification may need a lock that the caller holds.
func (c *catalog) awaitVerification(do Do, dir honeyant.Ino) (joined bool, _ error) {
	c.mu.Lock()
	d := c.unverified(dir)
	if d == nil {
		c.mu.Unlock()
		return false, nil
	}
	joined = d.verifying != nil
	if !joined {
		d.verifying = make(chan struct{})
	}
	done, ends := d.verifying, d.ends
	c.mu.Unlock()
	if !joined {
		do.start(func(do Do) { c.verify(do, dir, d) })
	}
	err := do(Action{Op: Wait, Ino: dir, Done: done, Time: max(1, -ends.Age())})
	if ends.Age() >= 0 {
		return false, nil
	}
	return joined, err
}

// verify ends the names of a directory that have changed. If leases cover all others, the directory
// no longer counts as recalled.
func (c *catalog) verify(do Do, dir honeyant.Ino, d *directory) {
	c.mu.Lock()
	recalls := d.recalls
	c.mu.Unlock()
	c.awaitOwnChange(do, d)
	c.mu.Lock()
	names := maps.Clone(d.names)
	c.mu.Unlock()

	listed := c.listUnleased(do, dir, names)
	wrong := map[string]*cachedName{}
	leased, certain := true, true
	for _, name := range slices.Sorted(maps.Keys(names)) {
		n := names[name]
		if n.ends.Age() >= 0 {
			continue
		}
		err := c.checkName(do, Name{dir, name}, n.ino, listed)
		switch {
		case err == nil && c.does(spareUnchangedNames):
		case err == ErrUnleased:
			leased = false
		default:
			wrong[name] = n
			certain = certain && (err == nil || err == ErrChanged)
		}
	}
	if len(wrong) > 0 {
		c.endNames(do, dir, d, wrong, certain)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if (leased || !c.does(keepUnleasedRecalled)) && (d.recalls == recalls || !c.does(keepLaterRecalls)) {
		d.recalled = false
	}
	close(d.verifying)
	d.verifying = nil
}

// endNames returns when the kernel no longer uses the wrong names. It expires them only if they
// have certainly changed: before Linux 6.2 that detaches what is mounted there, and breaks getcwd.
func (c *catalog) endNames(do Do, dir honeyant.Ino, d *directory, wrong map[string]*cachedName, certain bool) {
	c.awaitOwnChange(do, d) // it may have begun since, and be the reason
	c.mu.Lock()
	maps.DeleteFunc(wrong, func(name string, n *cachedName) bool { return d.names[name] != n })
	if len(wrong) > 0 {
		c.pauseNames(Slot(dir), syncx.NowInstant())
	}
	c.mu.Unlock()
	if len(wrong) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(wrong))
	var ends syncx.Instant
	for _, name := range names {
		n := wrong[name]
		if c.does(awaitNameReplies) {
			c.awaitReplies(do, n.found)
		}
		ends = max(ends, min(n.ends, syncx.NowInstant().Add(timeoutOf(n.ino)+kernelTicks)))
	}
	expired := make(chan struct{})
	if certain {
		do.start(func(do Do) {
			if c.expireNames(do, dir, names, wrong, ends) {
				close(expired)
			}
		})
	}
	_ = do(Action{Op: Wait, Ino: dir, Done: expired, Time: max(1, -ends.Age())}) // or they have run out

	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range wrong {
		if d.names[name] == n {
			c.setName(d, name, nil)
		}
	}
}

// pauseNames begins a directory's time without name timeouts, or begins it anew. c.mu is held.
func (c *catalog) pauseNames(slot uint64, now syncx.Instant) {
	c.quietFrom[slot] = now.Add(quietCalms * c.Calm)
}

// expireNames reports whether the kernel has expired all names before they end anyway.
func (c *catalog) expireNames(do Do, dir honeyant.Ino, names []string, wrong map[string]*cachedName, ends syncx.Instant) bool {
	for _, name := range names {
		if ends.Age() >= 0 {
			return false
		}
		c.expiries.Add(1)
		err := do(Action{Op: ExpireName, Ino: dir, Name: name})
		// Some kernels since Linux 6.19 deny that they have cached a missing name.
		gone := err == ErrUnknown && (wrong[name].ino != 0 || !c.does(outwaitAbsence))
		if err != nil && !gone {
			return false
		}
	}
	return true
}

// awaitReplies returns when the kernel has processed the replies, or after replyDelay.
func (c *catalog) awaitReplies(do Do, replies entryReplies) {
	for pause := threadPoll; c.inFlight(replies, true); pause = wait.Next(pause, 0, replyRetry) {
		do.pause(pause)
	}
}

// awaitOwnChange returns when the kernel has corrected the cached name that it is changing. Other
// machines may see that change already.
func (c *catalog) awaitOwnChange(do Do, d *directory) {
	for pause := threadPoll; c.does(awaitOwnNames); pause = wait.Next(pause, 0, replyRetry) {
		c.mu.Lock()
		replaces := d.replaces
		replaced := d.replaced
		ends := d.ends
		c.mu.Unlock()
		if ends.Age() >= 0 || !replaces && !c.inFlight(entryReplies{replaced}, true) {
			return
		}
		do.pause(pause)
	}
}

// ChangeName brackets a request that creates or removes a name. Call done before the reply gets a
// timeout, and tell it whether the request has succeeded.
func (c *catalog) ChangeName(name Name, thread uint32) (done func(ok bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.namesOn.Load() && c.names == 0 {
		return func(bool) {}
	}
	d := c.directory(name.Dir)
	d.beginChange(d.cached(name.Name) != nil)
	return func(ok bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if ok {
			c.setName(d, name.Name, nil)
		}
		c.endChange(name.Dir, d, thread)
	}
}

// Rename is ChangeName for a rename. The kernel moves the timeout along with the name.
func (c *catalog) Rename(from, to Name, exchange bool, thread uint32) (done func(ok bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.namesOn.Load() && c.names == 0 {
		return func(bool) {}
	}
	source := c.directory(from.Dir)
	target := c.directory(to.Dir)
	moved := source.cached(from.Name)
	other := target.cached(to.Name)
	source.beginChange(moved != nil || other != nil)
	target.beginChange(moved != nil || other != nil)
	if !exchange {
		other = nil
	}
	target.expect(moved, source)
	source.expect(other, target)
	return func(ok bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if ok {
			target.expect(moved, source) // another machine may have replaced it just before
			source.expect(other, target)
			c.setName(source, from.Name, other)
			c.setName(target, to.Name, moved)
		}
		c.endChange(from.Dir, source, thread)
		if target != source {
			c.endChange(to.Dir, target, thread)
		}
	}
}

func (d *directory) beginChange(replaces bool) {
	d.changing = true
	d.replaces = replaces
	d.replaced = entryReply{} // the kernel has unlocked the directory since
}

// expect prepares for a name that a rename may move here. The directory takes over its timeout, and
// counts as recalled if the source does.
func (d *directory) expect(n *cachedName, from *directory) {
	if n == nil {
		return
	}
	d.ends = max(d.ends, n.ends)
	if from.recalled {
		d.recall()
	}
}

// endChange also denies timeouts to the lookups that began before it. c.mu is held.
func (c *catalog) endChange(dir honeyant.Ino, d *directory, thread uint32) {
	if d.replaces {
		d.replaced = entryReply{syncx.NowInstant(), thread}
	}
	d.changing = false
	d.replaces = false
	c.gen++
	c.invalidated[ofNames].gen[Slot(dir)] = c.gen
}
