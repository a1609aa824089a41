package s3

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net/http"
	"testing"
)

// botocore keeps a status that came instead of 100 Continue, and reports it for the connection's
// next upload. net/http closes the connection after it has refused a body, but not an empty one.
func TestAnEmptyUploadIsInvited(t *testing.T) {
	s := serve(t)
	c := must(tls.Dial("tcp", s.web.Listener.Addr().String(), s.web.Client().Transport.(*http.Transport).TLSClientConfig))
	defer c.Close()
	must(fmt.Fprint(c, "PUT /pot/empty HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nExpect: 100-continue\r\n\r\n"))
	answers := bufio.NewReader(c)
	for _, want := range []int{http.StatusContinue, http.StatusForbidden} {
		answer := must(http.ReadResponse(answers, nil))
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Fatalf("got %s, want %d", answer.Status, want)
		}
	}
}
