package systemd_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// rowWriter commits numbered rows one by one, and keeps those that the database has acknowledged.
type rowWriter struct {
	count atomic.Int64
	rows  []string
	stop  func()
}

func writeRows(t *testing.T, commit func(row string) error) *rowWriter {
	var writing sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	w := &rowWriter{stop: func() { cancel(); writing.Wait() }}
	t.Cleanup(w.stop)
	writing.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			if row := strconv.Itoa(n); commit(row) == nil {
				w.rows = append(w.rows, row)
				w.count.Add(1)
			}
		}
	})
	return w
}

// compare takes the database's list of its rows, from after the writer has stopped.
func (w *rowWriter) compare(t *testing.T, name, list string) {
	t.Helper()
	stored := strings.Fields(list)
	if lost := slices.DeleteFunc(slices.Clone(w.rows), func(n string) bool { return slices.Contains(stored, n) }); len(lost) > 0 {
		t.Errorf("%s: of %d acknowledged rows, these are lost: %v", name, len(w.rows), lost)
	}
	t.Logf("%s: %d rows are acknowledged, and %d stored", name, len(w.rows), len(stored))
}
