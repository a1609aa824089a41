package upstream_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/gateway/upstream"
)

// net/http gives a free connection to a request that waits for one, and only then reports it idle.
func TestMaxRequestsFailsNoWaitingRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStack(t, upstream.Quirks{MaxRequests: 2}, nil)
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() {
				resp, err := s.client().Post("http://gateway/", "text/plain", strings.NewReader("an order"))
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					t.Error(resp.Status)
				}
			})
		}
		synctest.Wait()
		for range 2 { // one connection at a time, so the other requests wait
			c, err := s.back.Accept()
			if err != nil {
				t.Fatal(err)
			}
			served := serveAll(c)
			c.Close()
			if served != 2 {
				t.Errorf("a connection carried %d requests, want 2", served)
			}
		}
		clients.Wait()
	})
}

// serveAll answers the requests of a connection, and counts them.
func serveAll(c io.ReadWriter) int {
	from := bufio.NewReader(c)
	for served := 0; ; served++ {
		r, err := http.ReadRequest(from)
		if err != nil {
			return served
		}
		io.Copy(io.Discard, r.Body)
		resp := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Close: r.Close}
		resp.Write(c)
	}
}
