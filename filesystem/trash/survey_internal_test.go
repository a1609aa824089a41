package trash

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A plan sees the entries in any order, and must find the run that grows from the newest one.
func TestASurveyFindsTheLatestRun(t *testing.T) {
	pauses := []time.Duration{0, time.Millisecond, workGap - 1, workGap, 5 * time.Second, runGap - 1, runGap}
	for seed := range uint64(500) {
		rng, at := rand.New(rand.NewPCG(seed, 0)), int64(1e18)
		var all []item // the newest first
		for range 12 {
			at -= int64(pauses[rng.IntN(len(pauses)-rng.IntN(2))])
			all = append(all, item{at: at, written: at - rng.Int64N(int64(10*time.Minute))>>rng.IntN(10)})
		}
		var want run
		for n := 0; n < len(all) && (n == 0 || want.takes(&all[n])); n++ {
			want.add(&all[n])
		}
		var s restorePlan
		for _, n := range rng.Perm(len(all)) {
			s.deleted.add(span{all[n].at, all[n].at, 1})
			s.written.add(span{all[n].written, all[n].written, 1})
		}
		if got := s.latestRun(); got.first != want.began {
			t.Fatalf("seed %d: the run begins at %d, want %d", seed, got.first, want.began)
		}
	}
}

func TestASlowDeletionStaysOneRun(t *testing.T) {
	const files = 5 * maxSpans
	var s restorePlan
	for _, n := range rand.New(rand.NewPCG(1, 0)).Perm(files) {
		at := int64(n+1) * int64(runGap-time.Second)
		if s.deleted.add(span{at, at, 1}); len(s.deleted.list) > 2*maxSpans {
			t.Fatalf("%d spans", len(s.deleted.list))
		}
	}
	if run := s.latestRun(); run.count != files {
		t.Errorf("the run has %d of %d files", run.count, files)
	}
}
