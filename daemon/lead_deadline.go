package daemon

// A leader that opens no epoch serves nobody, while its heartbeats prevent an election. Whatever
// the cause, it hands over after a time. That restarts nothing, and without another voter it stays.
// If all machines are merely slow, each must get the time that it needs in the end. So the time
// doubles with each attempt, until this machine has opened an epoch.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	epochDeadline        = 30 * time.Second // twice what a proposal may take
	longestEpochDeadline = 16 * time.Minute
)

// expectEpoch works until the leadership ends.
func (l *leadership) expectEpoch(ctx context.Context) {
	since := time.Now() // zero while an epoch is open
	for {
		select {
		case <-ctx.Done():
			return
		case <-worker.After(examTick):
		}
		_, open := l.leader.Epoch()
		deadline := wait.Nth(l.overdue, epochDeadline, longestEpochDeadline)
		switch {
		case open:
			since, l.overdue = time.Time{}, 0
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= deadline:
			l.giveWay(ctx, deadline)
			since = time.Now()
			l.overdue++
		}
	}
}

func (l *leadership) giveWay(ctx context.Context, waited time.Duration) {
	limited, cancel := context.WithTimeout(ctx, handOverWait)
	defer cancel()
	err := l.HandOver(limited)
	if err == nil || ctx.Err() != nil {
		l.log.Warn("this machine could not begin to serve as the leader, and has handed over", "after", waited)
		return
	}
	l.log.Warn("this machine cannot begin to serve as the leader, and no other has taken over", "after", waited, "error", err)
}
