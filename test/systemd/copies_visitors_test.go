// This file has the steady load on an application in copies. Each visitor stays with one gateway
// and sends no request twice, so no failure is hidden.

package systemd_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// steadyAnswers is how many answers in a row show that a visitor is served.
const steadyAnswers = 3

// attempt is one request of a regular.
type attempt struct {
	began, ended time.Time
	err          error
}

// regular is a visitor who repeats one request at one gateway.
type regular struct {
	gateway int
	writes  bool
	ask     func(context.Context) error

	mu       sync.Mutex
	attempts []attempt
	giveUp   context.CancelFunc // of the request under way
}

// gatewayClient reaches each site at one machine. Go would repeat a request that fails on a
// connection that it has used before.
func (w *week) gatewayClient(place int, reuses bool) *http.Client {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return w.world.dialer.DialContext(ctx, network, host(place)+":443")
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: !reuses, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	w.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: deployPatience}
}

// askPage sends a POST if there is a body. It returns the text of an error page too.
func askPage(ctx context.Context, client *http.Client, address, body string) (string, error) {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	answer, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.HasSuffix(string(text), "confirmed")) {
		err = fmt.Errorf("%s %s: %s: %.200q", method, address, answer.Status, text)
	}
	return string(text), err
}

func (r *regular) visit(ctx context.Context, pace time.Duration) {
	for wait.For(ctx, pace) == nil {
		one, cancel := context.WithCancel(ctx)
		r.mu.Lock()
		r.giveUp = cancel
		r.mu.Unlock()
		began := time.Now()
		err := r.ask(one)
		cancel()
		r.mu.Lock()
		r.attempts = append(r.attempts, attempt{began, time.Now(), err})
		r.mu.Unlock()
	}
}

// servedSince says why the regular's last requests do not show that.
func (r *regular) servedSince(since time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.attempts[max(0, len(r.attempts)-steadyAnswers):]
	for _, a := range last {
		if a.err != nil {
			return fmt.Errorf("box%d: %w", r.gateway+1, a.err)
		}
	}
	if len(last) < steadyAnswers || last[0].began.Before(since) {
		return fmt.Errorf("box%d does not answer", r.gateway+1)
	}
	return nil
}

// regulars are the visitors of one application.
type regulars []*regular

// start returns a function that ends the visits.
func (all regulars) start(ctx context.Context, pace time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var visiting sync.WaitGroup
	for _, r := range all {
		visiting.Go(func() { r.visit(ctx, pace) })
	}
	return func() {
		cancel()
		visiting.Wait()
	}
}

func (all regulars) without(gateway int) regulars {
	return slices.DeleteFunc(slices.Clone(all), func(r *regular) bool { return r.gateway == gateway })
}

func (all regulars) only(writers bool) regulars {
	return slices.DeleteFunc(slices.Clone(all), func(r *regular) bool { return r.writes != writers })
}

// reload gives up the requests to a machine that has lost power, since nothing would end them.
func (all regulars) reload(gateway int) {
	for _, r := range all {
		r.mu.Lock()
		if r.gateway == gateway && r.giveUp != nil {
			r.giveUp()
		}
		r.mu.Unlock()
	}
}

// awaitServed also means that all their earlier requests have ended.
func (all regulars) awaitServed(w *world) {
	w.t.Helper()
	since := time.Now()
	for _, r := range all {
		w.await("a visitor", func() error { return r.servedSince(since) })
	}
}

// experience is what visitors have met in some time.
type experience struct {
	requests int
	failed   []attempt
	longest  time.Duration // from a request to the next page, across failures
	since    time.Time     // when that wait began
}

// take returns what has happened since the last call.
func (all regulars) take() (e experience) {
	for _, r := range all {
		r.mu.Lock()
		var waiting time.Time
		for _, a := range r.attempts {
			if waiting.IsZero() {
				waiting = a.began
			}
			e.requests++
			if took := a.ended.Sub(waiting); took > e.longest {
				e.longest, e.since = took, waiting
			}
			if a.err == nil {
				waiting = time.Time{}
			} else {
				a.err = fmt.Errorf("at box%d from %s to %s: %w", r.gateway+1, a.began.Format(time.StampMilli), a.ended.Format(time.StampMilli), a.err)
				e.failed = append(e.failed, a)
			}
		}
		r.attempts = nil
		r.mu.Unlock()
	}
	return e
}

func (e experience) String() string {
	text := strconv.FormatFloat(e.longest.Seconds(), 'f', 3, 64) + " s"
	if len(e.failed) > 0 {
		text += fmt.Sprintf(" (%d of %d fail)", len(e.failed), e.requests)
	}
	return text
}
