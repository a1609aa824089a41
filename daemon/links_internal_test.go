package daemon

import (
	"maps"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/storage/placement"
)

func TestLinksAreTheNewestCleanOnesFromThisNode(t *testing.T) {
	var l links
	note := func(at int64, from, to string, rate float64, tainted bool) {
		l.note(1, &bench.Run{Began: time.Unix(at, 0), Results: []bench.Result{
			{Name: linkFigure, Median: rate, Tainted: tainted, Peer: &bench.Peer{FromNode: from, ToNode: to}}}})
	}
	note(2, "n1", "n2", 90, false)
	note(1, "n1", "n2", 5, false)
	note(3, "n1", "n2", 6, true)
	note(3, "n3", "n2", 7, false)
	note(1, "n1", "n3", 12, false)
	if got := l.rates(); !maps.Equal(got, placement.Links{2: 90, 3: 12}) {
		t.Error(got)
	}
}
