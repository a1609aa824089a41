package bucket

// A daemon tries a failed request again later by itself, so its client gives up within seconds. A
// restore runs for hours with nobody watching, and must outlast a provider's bad minutes. Such a
// client waits only for a server that has answered once: a mistyped address still fails at once.

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/honeyant/honeyant/internal/wait"
)

// OutageDeadline is how long a client with Options.Waiting repeats one request.
const OutageDeadline = 10 * time.Minute

const (
	maxOutageBackoff = 15 * time.Second
	maxRetryAfter    = 5 * time.Second // that any other client heeds
)

// pause returns how long to wait after attempt n has failed as Unavailable, and false if there is
// to be no other. began is the time of the first attempt.
func (c *Client) pause(n int, began time.Time, err, cause error) (time.Duration, bool) {
	status := statusOf(err)
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		c.answered.Store(true)
	}
	asked := retryAfter(err)
	if c.options.Waiting == nil || !c.answered.Load() || status == http.StatusNotImplemented {
		return max(backoff(n, maxBackoff), min(asked, maxRetryAfter)), n+1 < attempts
	}
	left := OutageDeadline - time.Since(began)
	if left <= 0 {
		return 0, n+1 < attempts // the attempts of a large request may take that long
	}
	if n+1 >= attempts || asked > maxRetryAfter {
		(*c.options.Waiting)(cause)
	}
	return min(max(backoff(n, maxOutageBackoff), asked), left), true
}

func backoff(n int, most time.Duration) time.Duration {
	mean := wait.Nth(n, firstBackoff, most)
	return mean/2 + rand.N(mean)
}

// retryAfter returns the pause that a refusal asks for, or at most zero.
func retryAfter(err error) time.Duration {
	refusal, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || refusal.Response == nil || refusal.Response.Response == nil {
		return 0
	}
	header := refusal.Response.Header
	if seconds, err := strconv.ParseUint(header.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	then, err := http.ParseTime(header.Get("Retry-After"))
	if err != nil {
		return 0
	}
	if now, err := http.ParseTime(header.Get("Date")); err == nil {
		return then.Sub(now)
	}
	return time.Until(then)
}
