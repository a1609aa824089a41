package selftest

import (
	"net/http"
	"testing"
)

// The cases share the proxy's kept connections. One that the origin closes without notice can fail
// the upload of another case, which a proxy must not send twice.
func TestTheOriginSaysWhenItClosesAfterAnAnswer(t *testing.T) {
	o, err := NewOrigin("127.0.0.1", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	client := http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for _, name := range []string{earlyName, "two-lengths"} {
		resp, err := client.Get("http://" + o.Address(portPlain) + "/" + name + "/token")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if !resp.Close {
			t.Errorf("%s lacks Connection: close", name)
		}
	}
}
