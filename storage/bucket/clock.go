// Nobody can shorten a compliance lock, and a machine's clock can be wrong by years. The server
// does not catch that: after one refusal, the SDK signs with the server's time. So each date that
// the client sends comes from the Date of an answer, carried forward by the monotonic clock.

package bucket

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

// clockJump is how far the wall clock may part from the monotonic one before the server is asked
// again. Either was set, or the machine was suspended, and the monotonic one stood still.
const clockJump = time.Minute

// serverClock holds the time of the last answer.
type serverClock struct{ last atomic.Pointer[clockReading] }

type clockReading struct{ server, local time.Time }

// note takes the time from an answer of the S3 server. A proxy's error page does not count.
func (c *serverClock) note(r *http.Response) {
	if r.StatusCode >= 300 && r.Header.Get("X-Amz-Request-Id") == "" {
		return
	}
	now := time.Now()
	date, err := http.ParseTime(r.Header.Get("Date"))
	if err != nil { // the server tells no time, so there is only ours
		date = now
	}
	c.last.Store(&clockReading{date.UTC(), now})
}

// now returns the server's time, or zero. It is not sure if this machine's clock has jumped since.
func (c *serverClock) now() (server time.Time, sure bool) {
	r := c.last.Load()
	if r == nil {
		return server, false
	}
	passed := time.Since(r.local)
	return r.server.Add(passed), (time.Since(r.local.Round(0)) - passed).Abs() < clockJump
}

// LastClock returns the server's present time by its last answer, and sends no request. It is zero
// before the first answer.
func (c *Client) LastClock() time.Time {
	now, _ := c.clock.now()
	return now
}

// Now returns the server's time. It sends a request only at first, and after this machine's clock
// has jumped.
func (c *Client) Now(ctx context.Context) (time.Time, error) {
	if now, sure := c.clock.now(); sure {
		return now, nil
	}
	_, err := c.List(ctx, Query{Limit: 1}) // a refusal tells the time too
	if now, sure := c.clock.now(); sure {
		return now, nil
	}
	return time.Time{}, cmp.Or[error](err, honeyant.E("bucket.Now", honeyant.Unavailable, c.location.String(), errors.New("this machine's clock keeps jumping")))
}
