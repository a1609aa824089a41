package fsck

import (
	"bufio"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// id is what a reference leads to: a chunk ID, or an inode number or data ID in hi.
type id struct{ hi, lo uint64 }

func (a id) compare(b id) int {
	if a.hi != b.hi {
		return cmp.Compare(a.hi, b.hi)
	}
	return cmp.Compare(a.lo, b.lo)
}

// Scratch is a temporary file that is written once and then read. Close deletes it.
type Scratch interface {
	io.WriteCloser
	io.ReaderAt
}

// A sorter returns references in the order of their targets, and otherwise as they came. What does
// not fit its memory goes to a file in sorted runs, which are merged in one pass.
type sorter struct {
	memory int
	create func() (Scratch, error)
	fail   func(error)

	held   []heldRef
	values []byte
	count  uint64

	file Scratch
	ends []int64 // of the runs in file
}

// heldRef is a reference in memory. Its value is values[from:to].
type heldRef struct {
	id
	from, to uint32
}

const (
	heldBytes = 24
	maxRun    = 1 << 30 // so that heldRef's offsets fit
	maxRef    = 1 << 16 // bounds what a damaged file can make the reader allocate

	leastBuffer, mostBuffer = 512, 256 << 10 // of a run
)

func (s *sorter) add(to id, fields func(*wire.Codec)) {
	from := len(s.values)
	s.values = wire.Newest.Append(s.values, fields)
	s.held = append(s.held, heldRef{to, uint32(from), uint32(len(s.values))})
	if s.count++; len(s.values)+heldBytes*len(s.held) > min(s.memory, maxRun) {
		s.fail(s.spill())
		s.held, s.values = s.held[:0], s.values[:0]
	}
}

func (s *sorter) sort() {
	slices.SortFunc(s.held, func(a, b heldRef) int {
		if a.id != b.id {
			return a.compare(b.id)
		}
		return cmp.Compare(a.from, b.from)
	})
}

// spill appends a run to the file. Each ID is stored as its difference from the one before.
func (s *sorter) spill() (err error) {
	if s.file == nil {
		if s.file, err = s.create(); err != nil {
			s.file = nil
			return err
		}
		s.ends = []int64{0}
	}
	s.sort()
	end, last := s.ends[len(s.ends)-1], id{}
	var out []byte
	for n, r := range s.held {
		out = binary.AppendUvarint(binary.AppendUvarint(out, r.hi-last.hi), r.lo^last.lo)
		out = append(binary.AppendUvarint(out, uint64(r.to-r.from)), s.values[r.from:r.to]...)
		if last = r.id; len(out) >= mostBuffer || n == len(s.held)-1 {
			if _, err := s.file.Write(out); err != nil {
				return err
			}
			end, out = end+int64(len(out)), out[:0]
		}
	}
	s.ends = append(s.ends, end)
	return nil
}

// all yields the references, once. A value is valid until the next.
func (s *sorter) all(yield func(id, []byte) bool) {
	if s.file != nil {
		s.fail(s.merge(yield))
		return
	}
	s.sort()
	for _, r := range s.held {
		if !yield(r.id, s.values[r.from:r.to]) {
			return
		}
	}
}

func (s *sorter) merge(yield func(id, []byte) bool) error {
	if err := s.spill(); err != nil {
		return err
	}
	s.held, s.values = nil, nil
	var h runs
	buffer := min(max(s.memory/len(s.ends), leastBuffer), mostBuffer)
	for n, end := range s.ends[1:] {
		r := &run{number: n, in: bufio.NewReaderSize(io.NewSectionReader(s.file, s.ends[n], end-s.ends[n]), buffer)}
		if err := r.next(); err == nil {
			h = append(h, r)
		} else if err != io.EOF {
			return err
		}
	}
	left := s.count
	for heap.Init(&h); len(h) > 0; left-- {
		if !yield(h[0].id, h[0].value) {
			return nil
		}
		switch err := h[0].next(); err {
		case nil:
			heap.Fix(&h, 0)
		case io.EOF:
			heap.Pop(&h)
		default:
			return err
		}
	}
	if left != 0 {
		return errScratch
	}
	return nil
}

// close frees the memory and the file. Twice is harmless.
func (s *sorter) close() {
	if s.file != nil {
		s.fail(s.file.Close())
	}
	s.held, s.values, s.file = nil, nil, nil
}

var errScratch = errors.New("a temporary file was damaged")

// run is a sorted part of a sorter's file, at one reference.
type run struct {
	number int
	in     *bufio.Reader
	id
	value []byte
}

func (r *run) next() error {
	var n [3]uint64
	for i := range n {
		var err error
		if n[i], err = binary.ReadUvarint(r.in); err != nil {
			return err
		}
	}
	if n[2] > maxRef {
		return errScratch
	}
	r.hi, r.lo, r.value = r.hi+n[0], r.lo^n[1], slices.Grow(r.value[:0], int(n[2]))[:n[2]]
	_, err := io.ReadFull(r.in, r.value)
	return err
}

// runs is a heap.
type runs []*run

func (h runs) Len() int      { return len(h) }
func (h runs) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runs) Push(r any)   { *h = append(*h, r.(*run)) }

func (h runs) Less(i, j int) bool {
	return cmp.Or(h[i].compare(h[j].id), h[i].number-h[j].number) < 0
}

func (h *runs) Pop() any {
	r := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return r
}
