// This file limits lookups of unknown tokens, since each costs a call to the leader. Addresses that
// guess share a few lookups a second, and do not delay others. They are slowed and not refused,
// since a visitor with a good link may have the same address.

package sharing

import (
	"context"
	"crypto/rand"
	"net/netip"
	"time"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/users"
)

const (
	maxQuestions = 16 // at a time
	// missPause is how long the slow queue rests after an unknown token.
	missPause = 100 * time.Millisecond
)

// questionQueue gives out the turns to ask the colony for a token.
type questionQueue struct {
	fast, slow chan struct{}
	misses     *users.GuessCounter
}

var questions = newQuestionQueue(users.GuessAt(links.Prefix + "tokens"))

func newQuestionQueue(misses *users.GuessCounter) *questionQueue {
	return &questionQueue{fast: make(chan struct{}, maxQuestions), slow: make(chan struct{}, 1), misses: misses}
}

// questionSlot is the right to ask one question.
type questionSlot struct {
	missed func() // tells that the token is unknown
	leave  func()
}

// enter waits for a turn. Call its leave.
func (q *questionQueue) enter(ctx context.Context, from netip.Addr) (questionSlot, error) {
	guess := users.NewGuessCounter(from, "", rand.Text()) // a token that is repeated costs a question too
	if err := acquireSlot(ctx, q.fast); err != nil {
		return questionSlot{}, err
	}
	if !q.exhausted(guess) { // only now, since guesses may come together
		return questionSlot{missed: func() { q.count(guess) }, leave: func() { <-q.fast }}, nil
	}
	<-q.fast
	if err := acquireSlot(ctx, q.slow); err != nil {
		return questionSlot{}, err
	}
	// The visitor's leaving must not shorten the pause.
	return questionSlot{missed: func() { time.Sleep(missPause) }, leave: func() { <-q.slow }}, nil
}

func (q *questionQueue) exhausted(guess users.Guess) bool {
	q.misses.Lock()
	defer q.misses.Unlock()
	return q.misses.Exhausted(guess)
}

func (q *questionQueue) count(guess users.Guess) {
	q.misses.Lock()
	defer q.misses.Unlock()
	q.misses.Count(guess)
}

func acquireSlot(ctx context.Context, turns chan struct{}) error {
	select {
	case turns <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
