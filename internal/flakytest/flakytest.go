// Package flakytest repeats a test, and loses another of its messages each time: first on the way
// there, and then on the way back, after the message has taken effect.
package flakytest

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
)

// mostOfAKind bounds the repetitions for a message that is sent all the time, such as a poll.
const mostOfAKind = 6

// Link carries the messages of one repetition. A nil one loses nothing.
type Link struct {
	kind       string
	number     int
	losesReply bool

	mu   sync.Mutex
	sent map[string]int
}

// Send calls deliver, unless the message is the one to lose. Then it returns Unavailable.
func (l *Link) Send(kind string, deliver func() error) error {
	if l == nil {
		return deliver()
	}
	l.mu.Lock()
	l.sent[kind]++
	isLost := kind == l.kind && l.sent[kind] == l.number
	l.mu.Unlock()
	if !isLost {
		return deliver()
	}
	if l.losesReply {
		_ = deliver() // the sender never learns the outcome
	}
	return honeyant.E("", honeyant.Unavailable, kind, nil)
}

// Each runs a test without a loss, to learn its messages, and then with each loss.
func Each(t *testing.T, test func(*testing.T, *Link)) {
	whole := &Link{sent: map[string]int{}}
	if !t.Run("no loss", func(t *testing.T) { test(t, whole) }) {
		return
	}
	for _, kind := range slices.Sorted(maps.Keys(whole.sent)) {
		count := whole.sent[kind]
		losses := min(count, mostOfAKind)
		for i := range losses {
			for _, part := range []string{"request", "reply"} {
				l := &Link{kind: kind, number: 1 + i*(count-1)/max(1, losses-1), losesReply: part == "reply", sent: map[string]int{}}
				t.Run(fmt.Sprint(kind, " ", part, " ", l.number), func(t *testing.T) { test(t, l) })
			}
		}
	}
}
