package socket

import (
	"net"
	"net/http"
	"testing"
)

func TestLongPollsLearnOfAShutdown(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	ln, err := net.Listen("unix", "s")
	if err != nil {
		t.Fatal(err)
	}
	s := new(http.Server)
	s.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		go s.Shutdown(t.Context())
		<-ShuttingDown(r.Context())
	})
	AnnounceShutdown(s)
	go s.Serve(ln)
	resp, err := New("s", Options{}).Do(t.Context(), http.MethodGet, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}
