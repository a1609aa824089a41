package backup

import (
	"context"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/internal/kv"
)

// A backup needs to know which keys have changed, in bounded memory. A Watch keeps them as ranges,
// and merges neighbours when there are too many. So it may report keys that have not changed, but
// never misses one that has.

const (
	// maxSpans bounds the memory of a Watch to about 2 MiB.
	maxSpans = 1 << 15
	// spanKey is how much of a key is noted. A longer one stands for all that begin like it.
	spanKey = 40
)

// Watcher tells which keys of a database have changed. It lives in memory, and notes nothing while
// nobody watches. The zero value is ready, and safe for concurrent use.
type Watcher struct {
	mu       sync.Mutex // guards the rest, and the watches
	watches  []*Watch
	applying *kv.Batch // noted, but perhaps not visible yet
	replaced int       // calls of Replace that have not returned
}

// Span is the keys from Lower on and below Upper.
type Span struct{ Lower, Upper string }

// everything covers all tables: each begins with a letter.
var everything = Span{"\x00", "\xff"}

// Watch collects the changes from one moment on.
type Watch struct {
	wr      *Watcher
	tables  string
	release func() bool
	spans   []Span
	sorted  int // the first so many spans are sorted and do not overlap
}

// Wrap returns db with its changes noted. It must get one batch at a time.
func (wr *Watcher) Wrap(db kv.DB) kv.DB { return watched{db, wr} }

type watched struct {
	kv.DB
	wr *Watcher
}

// Apply notes a batch before anybody can see it. A watch that begins meanwhile gets it too.
func (d watched) Apply(b *kv.Batch) error {
	d.wr.locked(func() { d.wr.note(b); d.wr.applying = b })
	defer d.wr.locked(func() { d.wr.applying = nil })
	return d.DB.Apply(b)
}

// edited is a private copy whose changes are noted too.
type edited watched

func (d edited) Apply(b *kv.Batch) error {
	d.wr.locked(func() { d.wr.note(b) })
	return d.DB.Apply(b)
}

func (wr *Watcher) locked(f func()) {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	f()
}

func (wr *Watcher) note(b *kv.Batch) {
	for _, w := range wr.watches {
		w.noteAll(b)
	}
}

// Replace runs a function that puts another database in place. All keys count as changed then.
func (wr *Watcher) Replace(replace func() error) error {
	wr.locked(func() {
		wr.replaced++
		for _, w := range wr.watches {
			w.lose()
		}
	})
	defer wr.locked(func() { wr.replaced-- })
	return replace()
}

// watch begins to collect the changes of some tables, or without any of all, until it is closed or
// ctx ends.
func (wr *Watcher) watch(ctx context.Context, tables []byte) *Watch {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	w := &Watch{wr: wr, tables: string(tables)}
	wr.watches = append(wr.watches, w)
	w.release = context.AfterFunc(ctx, w.Close)
	if wr.replaced > 0 {
		w.lose()
	} else if wr.applying != nil {
		w.noteAll(wr.applying)
	}
	return w
}

// Close ends the watch. It does nothing to nil, or for a second time.
func (w *Watch) Close() {
	if w == nil {
		return
	}
	w.wr.mu.Lock()
	defer w.wr.mu.Unlock()
	w.release()
	w.wr.watches = slices.DeleteFunc(w.wr.watches, func(o *Watch) bool { return o == w })
	w.lose() // it would miss what comes now
}

// lose makes all keys count as changed.
func (w *Watch) lose() {
	w.spans = []Span{everything}
	w.sorted = 1
}

// Spans covers, in order, each key that a reader could have seen change since the watch began.
// After very many changes it also covers keys between them.
func (w *Watch) Spans() []Span {
	w.wr.mu.Lock()
	defer w.wr.mu.Unlock()
	w.unite()
	return slices.Clone(w.spans)
}

func (w *Watch) noteAll(b *kv.Batch) {
	for _, c := range b.Changes() {
		w.note(c.Key)
	}
}

func (w *Watch) note(key []byte) {
	if len(key) == 0 || w.tables != "" && strings.IndexByte(w.tables, key[0]) < 0 {
		return
	}
	i := sort.Search(w.sorted, func(i int) bool { return w.spans[i].Upper > string(key) })
	if i < w.sorted && w.spans[i].Lower <= string(key) {
		return
	}
	var s Span
	if len(key) <= spanKey {
		s.Upper = string(key) + "\x00"
		s.Lower = s.Upper[:len(key)]
	} else {
		s = Span{string(key[:spanKey]), string(kv.PrefixEnd(key[:spanKey]))}
	}
	w.spans = append(w.spans, s)
	if len(w.spans) >= maxSpans {
		w.unite()
	}
}

// unite sorts the spans and joins those that touch. If too many remain, it also joins the
// neighbours that have the longest common prefix.
func (w *Watch) unite() {
	if w.sorted == len(w.spans) {
		return
	}
	slices.SortFunc(w.spans, func(a, b Span) int { return strings.Compare(a.Lower, b.Lower) })
	w.join(func(a, b Span) bool { return a.Upper >= b.Lower })
	if len(w.spans) <= maxSpans*3/4 {
		return
	}
	var gaps [spanKey + 2]int // pairs of neighbours, by the length of their common prefix
	for i := range w.spans[1:] {
		gaps[shared(w.spans[i].Upper, w.spans[i+1].Lower)]++
	}
	least, excess := len(gaps)-1, len(w.spans)-maxSpans/2
	for ; gaps[least] < excess; least-- {
		excess -= gaps[least]
	}
	w.join(func(a, b Span) bool {
		n := shared(a.Upper, b.Lower)
		if n == least {
			excess--
			return excess >= 0
		}
		return n > least
	})
}

func (w *Watch) join(close func(a, b Span) bool) {
	n := 0
	for _, s := range w.spans[1:] {
		if last := &w.spans[n]; close(*last, s) {
			last.Upper = max(last.Upper, s.Upper)
		} else {
			n++
			w.spans[n] = s
		}
	}
	clear(w.spans[n+1:])
	w.spans = w.spans[:n+1]
	w.sorted = n + 1
}

func shared(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// within is a database whose full scan, as meta.Export makes it, sees only the keys in spans.
type within struct {
	kv.Reader
	spans []Span
}

func (r within) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	if lower != nil || upper != nil {
		return r.Reader.Scan(lower, upper, fn)
	}
	more := true
	for _, s := range r.spans {
		err := r.Reader.Scan([]byte(s.Lower), []byte(s.Upper), func(key, value []byte) bool {
			more = fn(key, value)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	return nil
}
