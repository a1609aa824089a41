package daemon

import (
	"context"
	"net"
	"net/http"
	"time"
)

// scrapeDeadline bounds one scrape; Prometheus itself gives up after 10 s, unless it is told
// otherwise.
const scrapeDeadline = 10 * time.Second

// serveScrapes answers Prometheus over HTTP at the address that the configuration names. Metrics
// name mounts and machines, and change nothing.
func (e *exporter) serveScrapes(ctx context.Context, address string) {
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		e.log.Error("cannot serve metrics; change the key metrics in honeyant.toml and restart the daemon", "address", address, "error", err)
		return
	}
	mux := http.NewServeMux()
	mux.HandleFunc(metricsRoute, e.serveMetrics)
	s := &http.Server{Handler: mux, ReadTimeout: scrapeDeadline, WriteTimeout: scrapeDeadline, IdleTimeout: 5 * time.Minute}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	e.log.Info("serving metrics", "url", "http://"+ln.Addr().String()+"/metrics")
	_ = s.Serve(ln) // ends with ctx
}
