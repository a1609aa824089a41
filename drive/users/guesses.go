// This file limits how often an address may try wrong passwords and secrets. It counts by
// address, so that a guesser locks out nobody who comes from elsewhere.

package users

import (
	"crypto/sha256"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
)

// Whoever was wrong maxWrong times in a row waits until each has been forgiven: ten guesses a
// minute for a name. An address has atAll times as many, or it could keep the machine busy with
// ever new names.
const (
	maxWrong = 10
	forgiven = 6 * time.Second
	atAll    = 10
)

const (
	// remembered is how long a wrong guess is known after it was said last. A phone that still has
	// the old password says it again and again: that is one guess, and does not shut out the laptop
	// beside it.
	remembered = 10 * time.Minute
	// maxRemembered bounds the memory for that. Further guesses count each time they are said.
	maxRemembered = 1 << 14
	sweepEvery    = time.Second
)

type guessSum = [sha256.Size]byte

// Guess is what somebody with a name at an address has said.
type Guess struct{ address, login, said guessSum }

// NewGuessCounter returns a guess. It keeps no secret.
func NewGuessCounter(from netip.Addr, name, said string) Guess {
	address := GuessNetwork(from)
	return Guess{sha256.Sum256([]byte(address)), sha256.Sum256([]byte(address + "\x00" + accounts.NameKey(name))), sha256.Sum256([]byte(said))}
}

// GuessNetwork returns what one guesser has: an address of IPv4, 64 bits of IPv6.
func GuessNetwork(from netip.Addr) string {
	from = from.Unmap()
	if from.Is6() {
		return netip.PrefixFrom(from, 64).Masked().String()
	}
	return from.String()
}

// GuessCounter counts the wrong guesses at one users file. Hold its lock from a question to Count:
// guesses that come together must not all be tried.
type GuessCounter struct {
	sync.Mutex
	wrong map[guessSum]time.Time // until when the guesses of a login or an address count
	tried map[Guess]time.Time    // until when a wrong guess is remembered
	swept time.Time
}

var counters sync.Map

// GuessAt returns the counter of a users file. All doors and configurations of the process share
// it, so neither another door nor a reload gives more guesses.
func GuessAt(usersFile string) *GuessCounter {
	c, _ := counters.LoadOrStore(usersFile, &GuessCounter{wrong: map[guessSum]time.Time{}, tried: map[Guess]time.Time{}})
	return c.(*GuessCounter)
}

// Exhausted reports whether the address has had its guesses for this name.
func (c *GuessCounter) Exhausted(g Guess) bool { return c.full(g.login) }

// Crowded reports whether the address has had its guesses for all names together.
func (c *GuessCounter) Crowded(g Guess) bool { return c.full(g.address) }

func (c *GuessCounter) full(who guessSum) bool {
	return time.Until(c.wrong[who]) > (maxWrong-1)*forgiven
}

// Repeated reports whether the guess was counted before.
func (c *GuessCounter) Repeated(g Guess) bool { return time.Now().Before(c.tried[g]) }

// Count notes a wrong guess. One that is repeated is only remembered for longer.
func (c *GuessCounter) Count(g Guess) {
	now := time.Now()
	if c.Repeated(g) {
		c.tried[g] = now.Add(remembered)
		return
	}
	c.sweep(now)
	if len(c.tried) < maxRemembered {
		c.tried[g] = now.Add(remembered)
	}
	for who, wait := range map[guessSum]time.Duration{g.login: forgiven, g.address: forgiven / atAll} {
		c.wrong[who] = now.Add(max(c.wrong[who].Sub(now), 0) + wait)
	}
}

func (c *GuessCounter) sweep(now time.Time) {
	if now.Sub(c.swept) < sweepEvery {
		return
	}
	c.swept = now
	maps.DeleteFunc(c.tried, func(_ Guess, end time.Time) bool { return end.Before(now) })
	maps.DeleteFunc(c.wrong, func(_ guessSum, end time.Time) bool { return end.Before(now) })
}
