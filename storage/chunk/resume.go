package chunk

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
)

// resume takes over the checkpoint, and adds what happened after it to the segments that it knows.
// It opens no other segment [C10].
func (l *loader) resume() error {
	// A killed process may have left names that are not durable, and files go because of them.
	if err := l.fs.SyncDir(); err != nil {
		l.giveUp(failed(checkpointName, err)) // it can still be read
	}
	c, err := l.readCheckpoint()
	if err != nil {
		return err
	}
	l.index.runs, l.index.sums = c.runs, c.sums
	for _, r := range c.rows {
		r.sidecar = l.has(".idx", r.number)
		l.segments.add(r)
		l.index.count += int(r.live)
	}
	if err := l.sortFiles(c); err != nil {
		return err
	}
	var missing []*row
	for _, r := range c.rows {
		switch {
		case !l.has(".seg", r.number):
			missing = append(missing, r)
		case r.number == c.cut:
			if l.sound() == nil {
				_ = l.cut(r) // makes the store failing
			}
		case !r.sealed || r.broken:
			err = l.replay(r, c.writing)
		}
		if err != nil {
			return err
		}
	}
	return l.dropMissing(missing)
}

// readCheckpoint returns the checkpoint with its runs open, or an empty one if there is no good
// one.
func (l *loader) readCheckpoint() (*checkpoint, error) {
	b, err := readFile(l.fs, checkpointName, maxCheckpoint)
	if errors.Is(err, honeyant.NotExist) {
		return &checkpoint{}, nil
	}
	c := decodeCheckpoint(b)
	if err == nil && (c == nil || c.key != l.key) {
		err = corrupt("chunk.Open", checkpointName, "checksum or magic is wrong")
	}
	for i := 0; err == nil && i < len(c.runs); i++ {
		if err = c.runs[i].open(l.fs); err != nil {
			for _, r := range c.runs[:i] {
				_ = r.file.Close() // only read
			}
		}
	}
	if err == nil {
		l.keeper.size = int64(len(b))
		return c, nil
	}
	if !errors.Is(err, honeyant.Corrupt) && !errors.Is(err, honeyant.NotExist) && !diskDied(err) {
		return nil, err
	}
	l.log.Error("the store's index is damaged: all segments are scanned", "error", err)
	if l.sound() != nil {
		return &checkpoint{}, nil
	}
	if err := l.fs.Remove(checkpointName); err != nil {
		return nil, err
	}
	return &checkpoint{}, l.fs.SyncDir()
}

// sortFiles removes the runs and copies that the checkpoint does not name, and makes segments of
// the copies that it does.
func (l *loader) sortFiles(c *checkpoint) error {
	var faults []error
	for _, number := range l.files[".run"] {
		l.keeper.lastRun = number
		if l.sound() == nil && !slices.ContainsFunc(c.runs, func(r *run) bool { return r.number == number }) {
			faults = append(faults, l.fs.Remove(runName(number)))
		}
	}
	for _, number := range l.files[".new"] {
		if l.segments.row(number) == nil {
			if l.sound() == nil {
				faults = append(faults, l.fs.Remove(copyName(number)))
			}
			continue
		}
		faults = append(faults, l.fs.Rename(copyName(number), segmentName(number)))
		l.files[".seg"] = append(l.files[".seg"], number)
		slices.Sort(l.files[".seg"])
	}
	if len(l.files[".new"]) > 0 && l.sound() == nil {
		faults = append(faults, l.fs.SyncDir())
	}
	return errors.Join(faults...)
}

func (l *loader) replay(r *row, writing []address) error {
	seg, err := l.segments.acquire(r.number)
	if err != nil {
		return err
	}
	defer seg.release()
	return l.recover(seg, writing)
}

// dropMissing forgets segments whose files are gone. If they had live records, which takes a full
// disk or a lost file, the whole catalog is read to find those.
func (l *loader) dropMissing(missing []*row) error {
	lost := map[uint64]*row{}
	for _, r := range missing {
		if r.live > 0 {
			lost[r.number] = r
		}
	}
	if len(lost) > 0 {
		l.log.Warn("segments are missing: their chunks are struck from the index", "segments", len(lost))
	}
	for n := 0; n < Buckets && len(lost) > 0; n++ {
		entries, err := l.index.bucket(n)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if r := lost[segmentOf(e.at)]; r != nil {
				l.index.remove(e.slot)
				l.segments.count(r, e.slot, 0, -1)
			}
		}
		if err := l.relieve(); err != nil {
			return err
		}
	}
	for _, r := range missing {
		l.segments.drop(r).release()
		l.keeper.dirty = true
	}
	return nil
}
