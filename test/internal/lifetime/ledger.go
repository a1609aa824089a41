package lifetime

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// Ledger commits numbered rows, and remembers outside the machines which were acknowledged.
type Ledger struct {
	Commit func(row int) error
	Pace   time.Duration // between two rows

	stop func() // nil while it pauses
	next int    // only the writer uses it

	mu        sync.Mutex
	committed []int
	failure   error // the last one
}

// Resume commits rows until Pause is called.
func (l *Ledger) Resume() {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	l.stop = func() { cancel(); writer.Wait() }
	writer.Go(func() {
		for ctx.Err() == nil && wait.For(ctx, l.Pace) == nil {
			l.commitNext()
		}
	})
}

func (l *Ledger) commitNext() {
	l.next++
	err := l.Commit(l.next)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failure = err
		return
	}
	l.committed = append(l.committed, l.next)
}

// Pause returns when no commit is under way.
func (l *Ledger) Pause() {
	if l.stop != nil {
		l.stop()
		l.stop = nil
	}
}

// Rows returns the acknowledged rows.
func (l *Ledger) Rows() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.committed)
}

func (l *Ledger) lastFailure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failure
}

// rollBack forgets all but the first rows.
func (l *Ledger) rollBack(count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.committed = l.committed[:count]
}

// Compare fails the test if a database's list of its rows lacks one of these.
func Compare(t *testing.T, name string, rows []int, list string) {
	t.Helper()
	lost := missing(rows, list)
	if len(lost) > 0 {
		t.Fatalf("%s: of %d acknowledged rows, these are lost: %v", name, len(rows), lost)
	}
	t.Logf("%s: all %d acknowledged rows are there", name, len(rows))
}

func missing(rows []int, list string) []int {
	stored := map[string]bool{}
	for row := range strings.FieldsSeq(list) {
		stored[row] = true
	}
	return slices.DeleteFunc(slices.Clone(rows), func(n int) bool { return stored[strconv.Itoa(n)] })
}
