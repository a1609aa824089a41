package daemon

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// An ordinary Prometheus gets the metrics over HTTP, in its format, until the daemon ends.
func TestPrometheusCanScrape(t *testing.T) {
	n, _ := founded(t)
	n.cfg.Metrics = socket.FreeAddressFor(t, "127.0.0.1")
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { n.metrics.serveScrapes(ctx, n.cfg.Metrics); close(done) }()
	var answer *http.Response
	var err error
	for range 100 {
		if answer, err = http.Get("http://" + n.cfg.Metrics + "/metrics"); err == nil {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(answer.Body)
	answer.Body.Close()
	if kind := answer.Header.Get("Content-Type"); err != nil || !strings.HasPrefix(kind, "text/plain; version=0.0.4") || !strings.Contains("\n"+string(text), "\nhoneyant_raft_leads ") {
		t.Errorf("%s, %v: %.300s", kind, err, text)
	}
	stop()
	<-done
}
