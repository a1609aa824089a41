package failover

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestReportsShareAConnectionAndFindTheNextDaemon(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	c := Client{Call: api.NewClient(".").Call}
	for range 2 {
		ln, err := net.Listen("unix", api.SocketName)
		if err != nil {
			t.Fatal(err)
		}
		var conns atomic.Int32
		daemon := &httptest.Server{Listener: ln, Config: &http.Server{
			Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) }),
			ConnState: func(_ net.Conn, state http.ConnState) {
				if state == http.StateNew {
					conns.Add(1)
				}
			}}}
		daemon.Start()
		_, _ = c.Report(t.Context(), true) // it may meet the end of the old connection
		for range 20 {
			if _, err := c.Report(t.Context(), true); err != nil {
				t.Error(err)
			}
		}
		daemon.Close()
		if conns.Load() > 5 { // on a busy host, net/http drops one now and then
			t.Errorf("%d connections", conns.Load())
		}
	}
}
