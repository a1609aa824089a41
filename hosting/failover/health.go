// This file checks a service's port, restarts a command that does not answer, and moves it if that
// fails. The timeout pauses while the colony stalls, or a starting command works on its files. Each
// restart doubles the limit that ran out.

package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// checkEvery is the time between two checks. A check outlasts it, up to hangLimit.
	checkEvery = 5 * time.Second
	// firstKnock is the pause after a check's first try. Visitors may wait for the command's start.
	firstKnock = 10 * time.Millisecond
	// hangLimit is how long a command that has answered may stay silent, and startLimit how long
	// one may take for its first answer.
	hangLimit  = 30 * time.Second
	startLimit = 10 * time.Minute
	// longestLimit ends the doubling.
	longestLimit = 24 * time.Hour
	// healedAfter is how long a command must answer for its restarts to be forgotten.
	healedAfter = time.Hour
	// directAnswers in a row without a proxy show that the server has the port itself. One would
	// not do, since a container that crashes may take its proxy along before the search.
	directAnswers = 12
	// recoveryBytes between two checks show that a starting command makes progress.
	recoveryBytes = 256 << 10
)

// Activity is what a daemon knows of the work on its mounts.
type Activity struct {
	Stalled bool   `json:"stalled"`          // writes wait for the colony
	Bytes   uint64 `json:"bytes"`            // read and written since it started
	Fenced  []int  `json:"fenced,omitempty"` // processes
}

// Health checks the command of one Runner.
type Health struct {
	Port  int
	Check func(ctx context.Context, port int) error // PortCheck.Check
	// Greets, if set, reports whether the server has finished its recovery. It is asked only until
	// it has, and stops nothing: a server that refuses logins may be merely full.
	Greets func() bool
	// Answered, if set, is called when the command begins to answer. It must not wait.
	Answered func()

	news     chan struct{} // wakes the runner's next report
	greeted  atomic.Bool
	answers  atomic.Bool
	restarts int // since it has healed, as are the next two
	hangs    int
	starts   int // that took too long
}

// Serves reports whether the command answers.
func (h *Health) Serves() bool { return h.answers.Load() && (h.Greets == nil || h.greeted.Load()) }

func (h *Health) awaitGreeting(ctx context.Context) {
	for h.Greets != nil && !h.greeted.Load() && wait.For(ctx, pace) == nil {
		h.greeted.Store(h.answers.Load() && h.Greets())
	}
}

// Address is where a command listens.
func Address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// PortCheck follows one command. The zero value is ready.
type PortCheck struct {
	proxied atomic.Bool
	direct  atomic.Int64 // answers in a row without a proxy
}

// Check connects, half-closes, and expects a byte or the end. The kernel accepts connections for
// a process that hangs, but only the process does either of these. No protocol is needed.
func (c *PortCheck) Check(ctx context.Context, port int) error {
	spoke, err := knock(ctx, Address(port))
	if err != nil {
		c.direct.Store(0) // the next listener may be another one
		return err
	}
	if spoke || !c.searchIsDue() {
		return nil
	}
	switch inner := behindProxy(port); {
	case inner != "":
		c.proxied.Store(true)
		_, err = knock(ctx, inner)
	case c.proxied.Load(): // the connection has ended with the proxy, whose container has crashed
		err = syscall.ECONNRESET
	}
	return err
}

// searchIsDue counts an answer. The search for a proxy reads all processes, so it becomes rare for
// a server that has the port itself.
func (c *PortCheck) searchIsDue() bool {
	if c.proxied.Load() {
		return true
	}
	n := c.direct.Add(1)
	return n < directAnswers || n%directAnswers == 0
}

// knock also reports whether the answer was a byte.
func knock(ctx context.Context, address string) (spoke bool, _ error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if toItself(conn) {
		return false, syscall.ECONNREFUSED
	}
	_ = conn.(*net.TCPConn).CloseWrite() // the read tells why that fails
	_, err = conn.Read(make([]byte, 1))
	switch {
	case errors.Is(err, io.EOF):
		return false, nil
	case !errors.Is(err, syscall.ECONNRESET):
		return err == nil, err
	}
	// The kernel also resets what a program has not accepted when it gives its port up.
	again, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false, err
	}
	defer again.Close()
	if toItself(again) {
		return false, syscall.ECONNREFUSED
	}
	return false, nil
}

// CheckFree fails if a server has the port already. It would get the command's connections. To
// listen for a test would make the port look taken to others.
func CheckFree(port int) error {
	if port == 0 {
		return nil
	}
	conn, err := net.DialTimeout("tcp", Address(port), pace)
	if err != nil {
		return nil
	}
	defer conn.Close()
	if toItself(conn) {
		return nil
	}
	return fmt.Errorf("another program listens at %s. Stop it; to find it: ss -ltnp sport = :%d", Address(port), port)
}

// toItself notices that TCP has chosen a free port as the source of a connection to that port. It
// then leaves no TIME_WAIT, which could keep the command from the port.
func toItself(conn net.Conn) bool {
	same := conn.LocalAddr().String() == conn.RemoteAddr().String()
	if same {
		_ = conn.(*net.TCPConn).SetLinger(0) // the socket is open
	}
	return same
}

// check tries until the next check is due, so that a first answer is noticed soon.
func (h *Health) check(ctx context.Context, answered chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, hangLimit)
	defer cancel()
	for began := time.Now(); h.Check(ctx, h.Port) != nil; {
		pause := min(firstKnock+time.Since(began)/20, pace)
		if wait.For(ctx, pause) != nil || time.Since(began) >= checkEvery {
			return
		}
	}
	wait.Wake(answered)
}

// round reports whether any check has succeeded before the next one is due.
func (h *Health) round(ctx context.Context, answered chan struct{}) (heard bool) {
	go h.check(ctx, answered)
	for due := time.After(checkEvery); ; {
		select {
		case <-answered:
			heard = true
			h.noteAnswer()
		case <-due:
			h.answers.Store(heard)
			return heard
		case <-ctx.Done():
			return heard
		}
	}
}

func (h *Health) noteAnswer() {
	known := h.answers.Swap(true)
	if known {
		return
	}
	wait.Wake(h.news)
	if h.Answered != nil {
		h.Answered()
	}
}

// reportIsDue waits for the pause or for news, and is false if ctx has ended.
func reportIsDue(ctx context.Context, pause time.Duration, news <-chan struct{}) bool {
	select {
	case <-time.After(pause):
	case <-news:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// awaitHang returns how the command hangs, or "" when ctx ends. It counts rounds and not time, so
// that a pause of the machine does not count either.
func (h *Health) awaitHang(ctx context.Context, activity func(context.Context) Activity) (cause string) {
	answered := make(chan struct{}, 1)
	failures, limit := &h.starts, startLimit
	var well, silent time.Duration
	var last Activity
	for silent < wait.Nth(*failures, limit, longestLimit) {
		heard := h.round(ctx, answered)
		if ctx.Err() != nil {
			return ""
		}
		if heard {
			failures, limit = &h.hangs, hangLimit
			well, silent = well+checkEvery, 0
			if well >= healedAfter {
				h.restarts, h.hangs, h.starts = 0, 0, 0
			}
			continue
		}
		now := activity(ctx)
		switch recovers := well == 0 && now.Bytes-last.Bytes >= recoveryBytes; {
		case now.Stalled:
			silent = 0
		case !recovers:
			silent += checkEvery
		}
		last = now
	}
	*failures++
	h.restarts++
	return fmt.Sprintf("it has not answered at %s for %s", Address(h.Port), human.Duration(silent))
}

// hang is the verdict on a command that does not answer.
type hang struct {
	cause  string
	moves  bool // another machine is ready for it
	fenced bool // it may answer, but cannot write
}

// monitor sends at most one verdict.
func (t *tenure) monitor(ctx context.Context, verdict chan<- hang) {
	h := hang{cause: t.Health.awaitHang(ctx, t.activity)}
	if h.cause == "" {
		return
	}
	if t.Health.restarts%2 == 0 {
		ctx, cancel := context.WithTimeout(ctx, t.Timeout)
		defer cancel()
		h.moves = t.Colony.HandOver(ctx, t.epoch) == nil // else no machine stands by
	}
	verdict <- h
}

// activity takes a daemon that does not answer for a stall.
func (t *tenure) activity(ctx context.Context) Activity {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	a, err := t.Colony.Activity(ctx)
	a.Stalled = a.Stalled || err != nil
	return a
}

// stopHung stops a command that hangs, unless it is stopping already.
func (t *tenure) stopHung(p Process, h hang) {
	if t.stopping || t.lost {
		return
	}
	t.hung, t.fenced = h.cause, h.fenced
	if h.moves || t.leaving {
		t.say("moving the command to another machine: %s", h.cause)
	} else {
		t.say("restarting the command: %s", h.cause)
	}
	if !t.leaving {
		p.Stop()
	}
	t.leaving = t.leaving || h.moves
}
