package gateway

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

func TestOnlyAProgramsAnswerDelaysARelease(t *testing.T) {
	for _, c := range []struct {
		status      int
		kind        string
		file, holds bool
	}{
		{http.StatusOK, "text/html", false, true},
		{http.StatusEarlyHints, "text/html", true, true},
		{http.StatusOK, "text/html", true, false},
		{http.StatusOK, "text/event-stream; charset=utf-8", false, false},
		{http.StatusSwitchingProtocols, "", false, false},
	} {
		m := &releaseModule{Gate: spec.GateOf(t.TempDir(), "shop")}
		now, cancel := context.WithCancel(t.Context())
		cancel()
		answer := caddyhttp.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
			if c.file {
				answersWithFile(r)
			}
			w.Header().Set("Content-Type", c.kind)
			w.WriteHeader(c.status)
			if err := m.Gate.Close(now); (err != nil) != c.holds {
				t.Errorf("%+v: %v", c, err)
			}
			return nil
		})
		err := errors.Join(m.Gate.Open(1), m.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil), answer), m.Gate.Close(now))
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestARequestWaitsAMinuteForARelease(t *testing.T) {
	m := &releaseModule{Gate: spec.GateOf(t.TempDir(), "shop")}
	synctest.Test(t, func(t *testing.T) {
		w, began := httptest.NewRecorder(), time.Now()
		err := m.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil), nil)
		if statusOf(err) != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || time.Since(began) != spec.GateHoldLimit {
			t.Errorf("after %s: %v, %v", time.Since(began), w.Header(), err)
		}
	})
}

func TestTheGateNotesARequestThatGivesUp(t *testing.T) {
	m := &releaseModule{Gate: spec.GateOf(t.TempDir(), "shop")}
	synctest.Test(t, func(t *testing.T) {
		for _, patience := range []time.Duration{2 * spec.GateHoldLimit, time.Second} {
			before := time.Now()
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			err := m.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), nil)
			cancel()
			noted := access.AbandonedSince(string(m.Gate), before)
			if err == nil || noted != (patience < spec.GateHoldLimit) {
				t.Errorf("after %s: noted %t, %v", patience, noted, err)
			}
		}
	})
}
