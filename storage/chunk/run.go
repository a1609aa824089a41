package chunk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/storage/disk"
)

const (
	magicPage   = "HNYRUNPG"
	magicFences = "HNYFENCE"

	prefixSize  = 16 // magic, version, flags, CRC
	entrySize   = 24
	pageEntries = (sectorSize - prefixSize) / entrySize
	pagesAtOnce = 64 // read or written when a whole run is
)

// entry tells where a record lies. In a run, address 0 hides the entries of older runs.
type entry struct {
	slot
	at address
}

func compareEntries(a, b entry) int {
	return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.gen, b.gen))
}

// run is a file of sorted entries that never changes. Only each page's first key is in memory.
type run struct {
	number uint64
	count  int64 // of entries
	seed   uint32
	fences []uint64
	file   disk.File
}

func runName(number uint64) string { return fmt.Sprintf("%012x.run", number) }

func newRun(key [16]byte, number uint64) *run {
	return &run{number: number, seed: saltSeed(binary.BigEndian.Uint64(key[:]) ^ number)}
}

func (r *run) pages() int { return int((r.count + pageEntries - 1) / pageEntries) }

func (r *run) bytes() int64 { return int64(r.pages())*(sectorSize+8) + prefixSize }

// open opens the file of a run whose count is known, and reads the fences.
func (r *run) open(fs disk.FS) error {
	f, err := fs.Open(runName(r.number))
	if err != nil {
		return err
	}
	b := make([]byte, prefixSize+8*r.pages())
	if _, err = readFull(f, b, int64(r.pages())*sectorSize); err == nil && (string(b[:8]) != magicFences || !checkCRC(b, r.seed)) {
		err = corrupt("chunk.Open", runName(r.number), "checksum or magic is wrong")
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r.file, r.fences = f, make([]uint64, r.pages())
	for i := range r.fences {
		r.fences[i] = binary.BigEndian.Uint64(b[prefixSize+8*i:])
	}
	return nil
}

// read appends the entries of the pages [first, end) whose keys lie in [low, high].
func (r *run) read(buf []byte, first, end int, low, high uint64, out []entry) ([]entry, error) {
	for first < end {
		b := buf[:min(end-first, len(buf)/sectorSize)*sectorSize]
		if r.readPages(b, first) != nil {
			// The store is given up over this, so ask the disk itself once more.
			_ = r.file.DropCache(int64(first)*sectorSize, int64(len(b))) // a hint
			if err := r.readPages(b, first); err != nil {
				return out, err
			}
		}
		for page := range slices.Chunk(b, sectorSize) {
			n := min(pageEntries, r.count-int64(first)*pageEntries)
			for p := page[prefixSize:][:n*entrySize]; len(p) > 0; p = p[entrySize:] {
				if key := binary.BigEndian.Uint64(p); key >= low && key <= high {
					out = append(out, entry{slot{key, binary.BigEndian.Uint64(p[8:])}, address(binary.BigEndian.Uint64(p[16:]))})
				}
			}
			first++
		}
	}
	return out, nil
}

func (r *run) readPages(b []byte, first int) error {
	n, err := readFull(r.file, b, int64(first)*sectorSize)
	for at := 0; at < len(b) && err == nil; at += sectorSize {
		if page := first + at/sectorSize; n < len(b) || !checkCRC(b[at:at+sectorSize], addWord(r.seed, uint32(page))) {
			err = fmt.Errorf("page %d does not match its checksum", page)
		}
	}
	return err
}

// between appends the entries whose keys lie in [low, high].
func (r *run) between(buf []byte, low, high uint64, out []entry) ([]entry, error) {
	first, _ := slices.BinarySearch(r.fences, low)
	end := first
	for end < len(r.fences) && r.fences[end] <= high {
		end++
	}
	return r.read(buf, max(first-1, 0), end, low, high, out)
}

// runWriter makes a run of entries that come in order.
type runWriter struct {
	*run
	buf []byte // whole pages
	off int64
}

func (w *runWriter) add(e entry) error {
	in := int(w.count % pageEntries)
	if in == 0 {
		if len(w.buf) == pagesAtOnce*sectorSize {
			if err := w.flush(); err != nil {
				return err
			}
		}
		w.buf, w.fences = append(w.buf, zeros[:sectorSize]...), append(w.fences, e.key)
	}
	p := w.buf[len(w.buf)-sectorSize+prefixSize+in*entrySize:]
	binary.BigEndian.PutUint64(p, e.key)
	binary.BigEndian.PutUint64(p[8:], e.gen)
	binary.BigEndian.PutUint64(p[16:], uint64(e.at))
	w.count++
	return nil
}

func (w *runWriter) flush() error {
	number := uint32(w.off / sectorSize)
	for page := range slices.Chunk(w.buf, sectorSize) {
		putPrefix(page, magicPage)
		sealCRC(page, addWord(w.seed, number))
		number++
	}
	_, err := w.file.WriteAt(w.buf, w.off)
	w.buf, w.off = w.buf[:0], w.off+int64(len(w.buf))
	if err == nil && w.off%syncEvery == 0 {
		err = w.file.Sync()
	}
	return err
}

// finish returns when the content is on stable storage.
func (w *runWriter) finish() error {
	if err := w.flush(); err != nil {
		return err
	}
	b := make([]byte, prefixSize, prefixSize+8*len(w.fences))
	putPrefix(b, magicFences)
	for _, key := range w.fences {
		b = binary.BigEndian.AppendUint64(b, key)
	}
	sealCRC(b, w.seed)
	if _, err := w.file.WriteAt(b, w.off); err != nil {
		return err
	}
	return w.file.Sync()
}

// write makes the run's file of what fill adds. Its name is not synced.
func (r *run) write(fs disk.FS, fill func(add func(entry) error) error) (err error) {
	if r.file, err = fs.Create(runName(r.number)); err != nil {
		return err
	}
	w := runWriter{run: r}
	if err = fill(w.add); err == nil {
		err = w.finish()
	}
	if err != nil {
		return errors.Join(err, r.remove(fs))
	}
	return nil
}

func (r *run) remove(fs disk.FS) error {
	return errors.Join(r.file.Close(), fs.Remove(runName(r.number)))
}

// mergeRuns gives add the newest entry for each record of the runs, which come newest first. read
// is called to read on in one of them.
func mergeRuns(runs []*run, read func(r *run, first int, out []entry) ([]entry, error), add func(entry) error) error {
	type cursor struct {
		page, at int
		entries  []entry
	}
	cursors := make([]cursor, len(runs))
	var last slot
	for {
		var least *cursor
		for i, r := range runs {
			c := &cursors[i]
			if c.at == len(c.entries) && c.page < r.pages() {
				entries, err := read(r, c.page, c.entries[:0])
				if err != nil {
					return err
				}
				*c = cursor{page: c.page + pagesAtOnce, entries: entries}
			}
			if c.at < len(c.entries) && (least == nil || compareEntries(c.entries[c.at], least.entries[least.at]) < 0) {
				least = c
			}
		}
		if least == nil {
			return nil
		}
		e := least.entries[least.at]
		least.at++
		if e.slot != last {
			if err := add(e); err != nil {
				return err
			}
		}
		last = e.slot
	}
}
