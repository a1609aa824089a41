package selftest

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// earlyName is the fault whose origin answers before it has read the request's body.
const earlyName = "early-refusal"

// The feed says something heartbeats times, heartbeat apart: longer in all than a short least-rate
// limit.
const (
	heartbeat  = 1200 * time.Millisecond
	heartbeats = 5
)

// liveFaults look like faults to a proxy that is too strict or in a hurry: what is alive must live,
// and what is said must be heard.
func liveFaults() []Fault {
	const tooLarge = "too large\n"
	return []Fault{
		{Number: 31, Name: earlyName, Title: "origin refuses an upload at once, HTTP/1.1 and 2", Want: "413 with its text", port: portPlain, limit: idleLimit,
			script: func(c *originConn, _ *http.Request) bool {
				c.say("HTTP/1.1 413 Content Too Large\r\nContent-Type: text/plain\r\nConnection: close\r\nContent-Length: 10\r\n\r\n" + tooLarge)
				return false
			},
			play: func(ctx context.Context, t *faultRun) {
				for i, header := range [][]string{nil, nil, {"Expect", "100-continue"}, {"Expect", "100-continue"}} {
					h2 := i%2 == 1
					tr := t.transport(h2)
					a := t.saw(t.send(ctx, tr, http.MethodPut, t.url(t.port, t.Name, t.token), strings.NewReader(strings.Repeat(".", 900<<10)), header...))
					tr.CloseIdleConnections()
					if a.status != http.StatusRequestEntityTooLarge || a.body != tooLarge || !a.clean {
						t.wrong("HTTP/2 %v %v: the origin's answer was lost", h2, header)
					}
				}
			}},
		{Number: 32, Name: "heartbeats", Title: "feed with a byte now and then", Want: "complete", port: portPlain,
			limit: func(Limits) time.Duration { return heartbeats * heartbeat },
			script: func(c *originConn, _ *http.Request) bool {
				c.say(okChunked)
				for range heartbeats {
					if !c.pause(heartbeat) {
						return false
					}
					c.say("1\r\n.\r\n")
				}
				c.say("0\r\n\r\n")
				return true
			},
			play: get("", whole(strings.Repeat(".", heartbeats)))},
		{Number: 33, Name: "silent-error", Title: "origin closes without an answer", Want: "502 with a sentence on what happened", port: portPlain, limit: atOnce,
			script: func(*originConn, *http.Request) bool { return false },
			play: get("", func(t *faultRun, a answer) {
				refused(t, a)
				if a.size == 0 {
					t.wrong("the error has no body")
				}
			})},
	}
}
