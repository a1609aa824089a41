package lifetime

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/util/wait"
)

// rowPace leaves the processors to the colony.
const rowPace = 500 * time.Millisecond

// ledger commits numbered rows, and remembers outside the machines which were acknowledged.
type ledger struct {
	sql  func(string) (string, error)
	stop func() // nil while it pauses
	next int    // only the writer uses it

	mu        sync.Mutex
	committed []int
	failure   error // the last one
}

// resume commits rows until pause is called.
func (l *ledger) resume() {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	l.stop = func() { cancel(); writer.Wait() }
	writer.Go(func() {
		for wait.For(ctx, rowPace) == nil {
			l.commit()
		}
	})
}

// commit pads the row, so that the database soon outgrows what the metadata holds of a file.
func (l *ledger) commit() {
	l.next++
	_, err := l.sql(fmt.Sprintf("insert into life values (%d, '%s')", l.next, strings.Repeat("x", 2000)))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failure = err
		return
	}
	l.committed = append(l.committed, l.next)
}

// pause returns when no commit is under way.
func (l *ledger) pause() {
	if l.stop != nil {
		l.stop()
		l.stop = nil
	}
}

// state returns the acknowledged rows, and the last failure.
func (l *ledger) state() ([]int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.committed), l.failure
}

// rollBack forgets all but the first rows.
func (l *ledger) rollBack(count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.committed = l.committed[:count]
}

// missing returns the rows that the database's list lacks.
func missing(rows []int, list string) []int {
	stored := map[string]bool{}
	for row := range strings.FieldsSeq(list) {
		stored[row] = true
	}
	return slices.DeleteFunc(slices.Clone(rows), func(n int) bool { return stored[strconv.Itoa(n)] })
}
