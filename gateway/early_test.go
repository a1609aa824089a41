package gateway_test

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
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

// The kernel gathers the pieces of a long body, but must not keep them while the origin pauses.
func TestBytesArriveWhileTheOriginPauses(t *testing.T) {
	o := newOrigin(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "100000")
		w.Write(make([]byte, 20000))
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	client := http.Client{Timeout: 20 * time.Second}
	resp, err := client.Get("http://" + load(t, "ADDR {\nreverse_proxy "+o.URL+"\n}\n"))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.CopyN(io.Discard, resp.Body, 12000); err != nil { // net/http may buffer the rest
		t.Error(err)
	}
}
