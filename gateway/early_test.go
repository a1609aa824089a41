package gateway_test

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"testing"
)

// An origin that refuses an upload answers and closes over what it has not read, which resets the
// connection under the gateway's hands.
func TestAnEarlyRefusalOfTheOriginArrives(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			if r, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
				io.CopyN(io.Discard, r.Body, 1)
			}
			io.WriteString(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 9\r\n\r\ntoo large")
			c.Close()
		}
	}()
	addr := load(t, "ADDR {\n\treverse_proxy "+ln.Addr().String()+"\n}\n")
	lost := 0
	const tries = 40
	for range tries {
		resp, err := http.Post("http://"+addr+"/", "", bytes.NewReader(make([]byte, 4<<20)))
		if err != nil {
			t.Log(err)
			lost++
			continue
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusRequestEntityTooLarge || string(text) != "too large" || err != nil {
			t.Log(resp.StatusCode, string(text), err)
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d answers were lost", lost, tries)
	}
}
