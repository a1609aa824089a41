package httpserver_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/honeyant/honeyant/internal/inflight"
)

// refusal answers after the first piece of an upload.
func refusal(w http.ResponseWriter, r *http.Request) error {
	if _, err := r.Body.Read(make([]byte, 100)); err != nil {
		return err
	}
	w.WriteHeader(http.StatusRequestEntityTooLarge)
	_, err := io.WriteString(w, "too large")
	return err
}

// A client that writes its whole upload before it reads finds the answer, and no reset connection.
func TestARefusalWaitsForWhoStillUploads(t *testing.T) {
	f := start(t, true, refusal)
	for _, expect := range []string{"", "Expect: 100-continue\r\n"} {
		c := tls.Client(f.dial(t), &tls.Config{InsecureSkipVerify: true})
		const size = 8 << 20
		io.WriteString(c, "PUT / HTTP/1.1\r\nHost: a\r\n"+expect+"Content-Length: 8388608\r\n\r\n")
		if _, err := io.Copy(c, bytes.NewReader(make([]byte, size))); err != nil {
			t.Errorf("%q: the upload was cut off: %v", expect, err)
		}
		if err := c.CloseWrite(); err != nil {
			t.Errorf("%q: %v", expect, err)
		}
		answer, err := io.ReadAll(c)
		if !strings.Contains(string(answer), " 413 ") || !strings.HasSuffix(string(answer), "too large") || err != nil {
			t.Errorf("%q: %q, %v", expect, answer, err)
		}
		c.Close()
		f.end(t)
	}
}

// Over HTTP/2 the stream is not ended and reset before the client could read the answer.
func TestARefusalIsHeardBeforeTheStreamIsReset(t *testing.T) {
	f := start(t, true, refusal)
	c := tls.Client(f.dial(t), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	io.WriteString(c, http2.ClientPreface)
	framer := http2.NewFramer(c, c)
	var fields bytes.Buffer
	block := hpack.NewEncoder(&fields)
	for _, field := range [][2]string{{":method", "PUT"}, {":scheme", "https"}, {":authority", "a"}, {":path", "/"}} {
		if err := block.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(framer.WriteSettings(), framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: fields.Bytes(), EndHeaders: true}),
		framer.WriteData(1, false, make([]byte, 1000))) // and no end: an upload that goes on
	if err != nil {
		t.Fatal(err)
	}
	var heard time.Time
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		switch frame := frame.(type) {
		case *http2.DataFrame:
			if string(frame.Data()) == "too large" {
				heard = time.Now()
			}
		case *http2.RSTStreamFrame:
			if heard.IsZero() || time.Since(heard) < 100*time.Millisecond || frame.ErrCode != http2.ErrCodeNo {
				t.Errorf("reset with %v, %s after the answer", frame.ErrCode, time.Since(heard))
			}
			return
		}
	}
}

// A client that goes on for ever does not keep the connection.
func TestLingeringHasALimit(t *testing.T) {
	f := start(t, false, refusal, inflight.LimitClose)
	c := f.dial(t)
	io.WriteString(c, "PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 8388608\r\n\r\nsome")
	if e := f.end(t); e.Done.Code != "GW1107" {
		t.Errorf("ended: %+v", e.Done)
	}
}
