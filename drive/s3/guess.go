package s3

import (
	"net/http"
	"net/netip"
	"regexp"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/users"
)

const wrongSignature = "SignatureDoesNotMatch"

var errGuessing = &failure{http.StatusTooManyRequests, gofakes3.ErrSlowDown, "Your address has sent too many wrong signatures for this key. Check the secret, and wait a minute."}

// randomSecret matches those of `honeyant gateway key`, and of `openssl rand -hex 12` or longer.
var randomSecret = regexp.MustCompile(`^([a-z2-7]{40}|[0-9a-f]{24,})$`)

// countGuess counts a wrong signature, and refuses a client that has sent too many. It refuses the
// right one too, or the guesser would still learn when he has it. A random secret needs no such
// protection, so nobody can lock out its owner, not even from the same address.
func (q *request) countGuess(key users.Key, signature string, right bool) error {
	name := key.ID // the container's is also its user's name, whose password is the secret
	if randomSecret.MatchString(key.Secret) {
		if right {
			return nil
		}
		name = "s3 " + key.ID // no user's name, so that the password stays usable too
	}
	from, _ := netip.ParseAddrPort(q.r.RemoteAddr) // all that have none count as one
	guess, counter := users.NewGuessCounter(from.Addr(), name, signature), users.GuessAt(q.users.Path())
	counter.Lock()
	defer counter.Unlock()
	if counter.Exhausted(guess) {
		return errGuessing
	}
	if !right {
		counter.Count(guess)
	}
	return nil
}
