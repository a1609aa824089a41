package upstream_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/gateway/upstream"
	"github.com/honeyant/honeyant/internal/inflight"
)

// A gRPC server sends its header with its first message.
func TestAStreamMayBeSilentBeforeItsHeader(t *testing.T) {
	for kind, limit := range map[string]inflight.Name{"application/grpc+proto": inflight.LimitTunnelIdle, "application/x-ndjson": inflight.LimitOriginHeader} {
		synctest.Test(t, func(t *testing.T) {
			s := newStack(t, upstream.Quirks{}, stall)
			begun := time.Now()
			resp, err := s.client().Post("http://gateway/jobs.Queue/Next", kind, strings.NewReader("call"))
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if took := time.Since(begun); resp.StatusCode != http.StatusGatewayTimeout || (took >= time.Hour) != (limit == inflight.LimitTunnelIdle) {
				t.Errorf("%s: %s after %s", kind, resp.Status, took)
			}
			s.wantFired(limit)
		})
	}
}

// Many servers send the header of an event stream only with its first event.
func TestAnEventStreamMayBeSilentBeforeItsHeader(t *testing.T) {
	for accept, limit := range map[string]inflight.Name{
		"text/event-stream":                         inflight.LimitTunnelIdle,
		"application/json, Text/Event-Stream;q=0.9": inflight.LimitTunnelIdle,
		"text/html, */*":                            inflight.LimitOriginHeader,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStack(t, upstream.Quirks{}, stall)
			req, err := http.NewRequest(http.MethodGet, "http://gateway/events", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Accept", accept)
			begun := time.Now()
			resp, err := s.client().Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if took := time.Since(begun); resp.StatusCode != http.StatusGatewayTimeout || (took >= time.Hour) != (limit == inflight.LimitTunnelIdle) {
				t.Errorf("%s: %s after %s", accept, resp.Status, took)
			}
			s.wantFired(limit)
		})
	}
}
