package lifecycle_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
)

func TestLineIsWrittenBeforeWriteReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		fmt.Fprintln(lifecycle.NewLogQueue(&log), "last words")
		if log.String() != "last words\n" {
			t.Errorf("the log has %q", log.String())
		}
	})
}

type blocked struct {
	text  strings.Builder
	until chan struct{}
}

func (b *blocked) Write(p []byte) (int, error) {
	<-b.until
	return b.text.Write(p)
}

func TestBlockedLogStopsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 100_000
		log := &blocked{until: make(chan struct{})}
		w := lifecycle.NewLogQueue(log)
		began := time.Now()
		for i := range lines {
			fmt.Fprintln(w, i)
		}
		if took := time.Since(began); took > 10*time.Millisecond {
			t.Errorf("logging took %v", took)
		}
		w.Flush() // gives up
		close(log.until)
		w.Flush()
		got := strings.Split(strings.TrimSpace(log.text.String()), "\n")
		kept := len(got) - 1
		for i, line := range got[:kept] {
			if line != fmt.Sprint(i) {
				t.Fatalf("line %d is %q", i, line)
			}
		}
		if kept < lines/4 || !strings.Contains(got[kept], fmt.Sprintf(" %d lines are missing", lines-kept)) {
			t.Errorf("%d lines are followed by %q", kept, got[kept])
		}
	})
}
