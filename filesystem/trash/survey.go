package trash

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/job"
)

// A restorePlan is what a restore learns from one pass over the chosen entries.
type restorePlan struct {
	first      item
	entries    uint64
	strangers  uint64 // not among the entries
	wanted     uint64 // those that could come back
	manyOwners bool
	newest     int64 // Unix nanoseconds
	expires    int64 // of the last to expire

	// Of the entries that could come back. What could not neither begins a run nor joins two: a
	// program that is still at work would hide the user's deletion.
	deleted, written spans
}

// look surveys the entries.
func (r *restoring) look(ctx context.Context) (*restorePlan, error) {
	s := new(restorePlan)
	for after, more := "", true; more; after = r.last {
		more = r.read(ctx, after)
		for n := range r.items {
			r.see(ctx, s, &r.items[n])
		}
		for _, it := range r.strangers {
			s.strangers, s.newest = s.strangers+1, max(s.newest, it.at)
		}
		job.Tell(ctx, "looking for what was deleted", s.entries, 0)
	}
	return s, r.err
}

func (r *restoring) see(ctx context.Context, s *restorePlan, it *item) {
	role := r.roleOf(ctx, it)
	if role == paired {
		return
	}
	if s.entries++; s.entries == 1 {
		s.first = *it
	}
	s.manyOwners = s.manyOwners || it.uid != s.first.uid
	s.newest, s.expires = max(s.newest, it.at), max(s.expires, it.expires)
	if role == unwanted || !r.moved && it.path != r.w.Path && r.typeAt(it.path) != 0 {
		return
	}
	s.wanted++
	if s.deleted.add(span{it.at, it.at, 1}); !it.dir() && it.written < it.at { // deletions change the time of a directory
		s.written.add(span{it.written, it.written, 1})
	}
}

// latestRun returns the latest run of deletions. It tells runs apart as run.takes does.
func (s *restorePlan) latestRun() span {
	deleted, written := s.deleted.sorted(), s.written.sorted()
	if len(deleted) == 0 {
		return span{s.newest, s.newest, 0}
	}
	run := deleted[0]
	for _, before := range deleted[1:] {
		for len(written) > 0 && written[0].first >= run.first {
			written = written[1:]
		}
		if time.Duration(run.first-before.last) >= runGap || len(written) > 0 && written[0].last > before.last {
			break
		}
		run.first, run.count = before.first, run.count+before.count
	}
	return run
}

// A span is some moments, in Unix nanoseconds.
type span struct {
	first, last int64
	count       uint64
}

// spans sums up moments that come in any order. Those less than workGap apart form one span.
type spans struct {
	list []span
}

// maxSpans bounds the spans. Beyond it older ones are joined across longer pauses, so a restore may
// take more than one run, but never a part of one.
const maxSpans = 16 << 10

func (s *spans) add(one span) {
	if s.list = append(s.list, one); len(s.list) < 2*maxSpans {
		return
	}
	s.sorted()
	for gap := 2 * workGap; len(s.list) > maxSpans; gap *= 2 {
		s.list = s.list[:maxSpans/2+len(join(s.list[maxSpans/2:], gap))]
	}
}

// sorted returns the spans, the newest first.
func (s *spans) sorted() []span {
	slices.SortFunc(s.list, func(a, b span) int { return cmp.Compare(b.last, a.last) })
	s.list = join(s.list, workGap)
	return s.list
}

// join joins sorted spans that are less than gap apart, in place.
func join(list []span, gap time.Duration) []span {
	joined := list[:min(1, len(list))]
	for _, one := range list[len(joined):] {
		if next := &joined[len(joined)-1]; one.last > next.first-int64(gap) {
			next.first, next.count = min(next.first, one.first), next.count+one.count
		} else {
			joined = append(joined, one)
		}
	}
	return joined
}
