package chunk

import (
	"encoding/binary"
	"errors"
	"slices"
)

const (
	checkpointName  = "INDEX"
	checkpointTemp  = "INDEX.tmp"
	magicCheckpoint = "HNYCHECK"
	maxCheckpoint   = 1 << 30 // bytes
	rowSize         = 56

	rowPacked = 1
	rowSealed = 2
	rowBroken = 4

	// A run is merged into the next older one once the newer ones have a quarter of its entries.
	mergePart = 4
)

// checkpoint is the content of INDEX: the store at one moment.
type checkpoint struct {
	key     [16]byte
	cut     uint64 // a segment whose file may be longer than its row says, or 0
	sums    [Buckets]uint64
	runs    []*run
	rows    []*row
	writing []address // given out, but not in the catalog
}

func (c *checkpoint) encode() []byte {
	b := make([]byte, prefixSize, 64+8*Buckets+16*len(c.runs)+rowSize*len(c.rows)+8*len(c.writing))
	putPrefix(b, magicCheckpoint)
	b = append(b, c.key[:]...)
	put := func(words ...uint64) {
		for _, w := range words {
			b = binary.BigEndian.AppendUint64(b, w)
		}
	}
	put(c.cut, uint64(len(c.runs)), uint64(len(c.rows)), uint64(len(c.writing)))
	put(c.sums[:]...)
	for _, r := range c.runs {
		put(r.number, uint64(r.count))
	}
	flag := func(set bool, bit uint64) uint64 {
		if set {
			return bit
		}
		return 0
	}
	for _, r := range c.rows {
		flags := flag(r.packed, rowPacked) | flag(r.sealed, rowSealed) | flag(r.broken, rowBroken)
		put(r.number, r.salt, uint64(r.end), uint64(r.punched), uint64(r.payload), r.sum, uint64(r.live)<<32|flags)
	}
	for _, at := range c.writing {
		put(uint64(at))
	}
	sealCRC(b, 0)
	return b
}

// decodeCheckpoint reads what encode wrote, and returns nil for anything else.
func decodeCheckpoint(b []byte) *checkpoint {
	if len(b) < 64+8*Buckets || string(b[:8]) != magicCheckpoint || !checkCRC(b, 0) || fromFuture(b, 0) {
		return nil
	}
	c := &checkpoint{key: [16]byte(b[prefixSize:])}
	b = b[32:]
	get := func() uint64 {
		w := binary.BigEndian.Uint64(b)
		b = b[8:]
		return w
	}
	c.cut = get()
	runs, rows, writing := get(), get(), get()
	if max(runs, rows, writing) > maxCheckpoint || uint64(len(b)) != 8*Buckets+16*runs+rowSize*rows+8*writing {
		return nil
	}
	for i := range c.sums {
		c.sums[i] = get()
	}
	for range runs {
		r := newRun(c.key, get())
		if r.count = int64(get()); r.count < 0 || r.count > 1<<34 {
			return nil
		}
		c.runs = append(c.runs, r)
	}
	for range rows {
		r := &row{number: get(), salt: get(), end: int64(get()), punched: int64(get()), payload: int64(get()), sum: get()}
		w := get()
		r.live, r.packed, r.sealed, r.broken = int32(w>>32), w&rowPacked != 0, w&rowSealed != 0, w&rowBroken != 0
		if r.end < sectorSize || r.end%r.unit() != 0 || r.live < 0 {
			return nil
		}
		c.rows = append(c.rows, r)
	}
	for range writing {
		c.writing = append(c.writing, address(get()))
	}
	return c
}

// draft is a checkpoint on its way to the disk.
type draft struct {
	checkpoint
	changes []entry
	empty   []*row // segments that it does not need
}

// draft takes the state of the store. No delete is in progress.
func (k *housekeeping) draft() *draft {
	s := k.s
	s.mu.Lock()
	defer s.mu.Unlock()
	d := &draft{checkpoint: checkpoint{key: s.key, sums: s.index.sums, runs: s.index.runs}, changes: s.index.changes()}
	rows := make([]row, len(s.segments.rows))
	for i, r := range s.segments.rows {
		rows[i] = *r
		d.rows = append(d.rows, &rows[i])
		if r.sealed && r.live == 0 && !r.broken {
			d.empty = append(d.empty, r)
		}
	}
	for at := range s.writing {
		s.writing[at] = true
		d.writing = append(d.writing, at)
	}
	k.debt, k.freed, k.dirty, k.emptied = 0, 0, false, false
	return d
}

// save puts a draft on stable storage. A full disk leaves all as it was. then follows if it is not
// nil, and returns what to change in memory together with the runs.
func (k *housekeeping) save(d *draft, then func() (func(), error)) (err error) {
	s := k.s
	var fresh *run
	defer func() {
		if err == nil {
			return
		}
		if fresh != nil {
			_ = fresh.file.Close() // synced; the next Open removes it unless INDEX names it
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		k.dirty, k.blocked = true, true
	}()
	if err := s.sound(); err != nil {
		return err
	}
	if len(d.changes) > 0 {
		if fresh, err = k.writeChanges(d.changes); err != nil {
			return k.blame(err)
		}
		d.runs = append([]*run{fresh}, d.runs...)
	}
	b := d.encode()
	if err = s.fs.SyncDir(); err == nil { // all that it names is there first
		if err = writeFile(s.fs, checkpointTemp, b); err == nil {
			err = s.fs.Rename(checkpointTemp, checkpointName)
		}
	}
	if err != nil {
		if fresh != nil {
			err = errors.Join(err, s.fs.Remove(runName(fresh.number)))
		}
		return k.blame(err)
	}
	change := func() {}
	if err = s.fs.SyncDir(); err == nil && then != nil {
		change, err = then()
	}
	if err != nil { // a restart may find either checkpoint
		return s.failFile(checkpointName, err)
	}
	s.index.setRuns(d.runs, func() {
		change()
		s.index.saved(d.changes)
		k.size = int64(len(b))
	})
	k.removeMerged()
	return nil
}

func (k *housekeeping) nextRun() *run {
	k.lastRun++
	return newRun(k.s.key, k.lastRun)
}

func (k *housekeeping) writeChanges(changes []entry) (*run, error) {
	slices.SortFunc(changes, compareEntries)
	r := k.nextRun()
	err := r.write(k.s.fs, func(add func(entry) error) error {
		for _, e := range changes {
			if err := add(e); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// checkpoint saves the state of the store, and returns the segments that were empty by then, even
// with an error.
func (k *housekeeping) checkpoint() ([]*row, error) {
	k.s.erasing.shut()
	d := k.draft()
	k.s.erasing.open()
	return d.empty, k.save(d, nil)
}

// merge makes one run of the newest ones if that is due.
func (k *housekeeping) merge() error {
	c := &k.s.index
	n, newer := 0, int64(0)
	for i, r := range c.runs {
		if i > 0 && newer*mergePart >= r.count {
			n = i + 1
		}
		newer += r.count
	}
	if n == 0 {
		return nil
	}
	from, older := c.runs[:n], c.runs[n:]
	buf := make([]byte, pagesAtOnce*sectorSize)
	read := func(r *run, first int, out []entry) ([]entry, error) {
		if err := k.pace(int64(len(buf))); err != nil {
			return nil, err
		}
		out, err := r.read(buf, first, min(first+pagesAtOnce, r.pages()), 0, ^uint64(0), out)
		if err != nil {
			return nil, c.damaged(r, err)
		}
		return out, nil
	}
	merged := k.nextRun()
	err := merged.write(k.s.fs, func(add func(entry) error) error {
		return mergeRuns(from, read, func(e entry) error {
			if e.at == 0 && len(older) == 0 {
				return nil // nothing is left to hide
			}
			return add(e)
		})
	})
	if err != nil {
		return k.blame(err)
	}
	since := c.runs[:len(c.runs)-n-len(older)] // of the checkpoints that pace made
	c.setRuns(slices.Concat(since, []*run{merged}, older), func() { k.dirty = true })
	k.merged = append(k.merged, from...)
	_, err = k.checkpoint()
	return err
}

// removeMerged removes the runs that the checkpoint on disk does not name any more.
func (k *housekeeping) removeMerged() {
	for _, r := range k.merged {
		if err := r.remove(k.s.fs); err != nil {
			k.s.log.Warn("unused file stays until the next start", "error", err)
		}
	}
	k.merged = nil
}
