// Package php sends one request to a FastCGI responder. Caddy's client takes the end of the
// connection for the end of the response, so a worker that is killed seems to answer "200 OK". It
// also ignores the request's context. Here a response is complete only with its END_REQUEST record,
// and the context ends every wait.
package php

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
)

// The types of records.
const (
	beginRequest = 1
	endRequest   = 3
	params       = 4
	stdin        = 5
	stdout       = 6
	stderr       = 7
)

const (
	headerSize = 8
	maxContent = 1<<16 - 1
	maxHeader  = 256 << 10 // of a response
	maxStderr  = 4 << 10   // what is kept of it
)

// Request is one call of a script. It is an http.RoundTripper for that one request.
type Request struct {
	Dial   func(context.Context) (net.Conn, error)
	Params map[string]string
	Stderr func(text string) // gets the script's complaints, if it has any
	Sent   func()            // is called once the responder has the whole request; may be nil

	// NoScript is set by RoundTrip if the response is FPM's own 404: it could not reach the script.
	NoScript bool
}

// RoundTrip returns once the response's header is there. It may still be sending r's body then.
func (q *Request) RoundTrip(r *http.Request) (*http.Response, error) {
	conn, err := q.Dial(r.Context())
	if err != nil {
		return nil, err
	}
	trace := httptrace.ContextClientTrace(r.Context())
	if trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: conn})
	}
	out := &output{conn: conn, from: bufio.NewReader(conn), complain: q.Stderr}
	out.stop = context.AfterFunc(r.Context(), func() { conn.Close() })
	send := func() {
		// A script may answer without reading its input. Then only its response tells.
		err := q.send(conn, r.Body)
		if err != nil && !errors.Is(err, errNotTaken) {
			out.unsent.Store(&err)
			conn.Close()
			return
		}
		if trace != nil && trace.WroteRequest != nil {
			trace.WroteRequest(httptrace.WroteRequestInfo{})
		}
		if q.Sent != nil {
			q.Sent()
		}
	}
	if r.Body == nil || r.Body == http.NoBody {
		send()
	} else {
		go send() // it may also answer first, and wait until that is read
	}
	resp, err := response(r, out)
	if err != nil {
		out.Close()
		return nil, err
	}
	q.NoScript = resp.StatusCode == http.StatusNotFound && noScript.Match(out.complaints)
	return resp, nil
}

// noScript matches FPM's own complaints. Those of a script begin with "PHP message".
var noScript = regexp.MustCompile(`^(Primary script unknown|Unable to open primary script)`)

var errNotTaken = errors.New("the responder has stopped reading")

func appendRecord(to []byte, kind byte, content []byte) []byte {
	to = append(to, 1, kind, 0, 1) // version 1, request 1
	to = binary.BigEndian.AppendUint16(to, uint16(len(content)))
	return append(append(to, 0, 0), content...)
}

func appendLength(to []byte, n int) []byte {
	if n < 1<<7 {
		return append(to, byte(n))
	}
	return binary.BigEndian.AppendUint32(to, uint32(n)|1<<31)
}

// Fits reports whether a parameter can be sent. FPM takes none that spans two records.
func Fits(name, value string) bool { return 8+len(name)+len(value) <= maxContent }

func (q *Request) send(conn net.Conn, body io.ReadCloser) error {
	const responder = 1
	out := appendRecord(nil, beginRequest, []byte{0, responder, 0, 0, 0, 0, 0, 0})
	var pairs []byte
	for name, value := range q.Params {
		if !Fits(name, value) {
			return fmt.Errorf("the parameter %.40s is too long", name)
		}
		if len(pairs)+8+len(name)+len(value) > maxContent {
			out = appendRecord(out, params, pairs)
			pairs = pairs[:0]
		}
		pairs = appendLength(appendLength(pairs, len(name)), len(value))
		pairs = append(append(pairs, name...), value...)
	}
	out = appendRecord(appendRecord(out, params, pairs), params, nil)
	if body != nil && body != http.NoBody {
		defer body.Close()
		piece := make([]byte, 32<<10)
		for ended := false; !ended; out = out[:0] {
			n, err := body.Read(piece)
			ended = err == io.EOF
			if err != nil && !ended {
				return err
			}
			if n > 0 {
				out = appendRecord(out, stdin, piece[:n])
			}
			if _, err := conn.Write(out); err != nil {
				return errNotTaken
			}
		}
	}
	if _, err := conn.Write(appendRecord(out, stdin, nil)); err != nil {
		return errNotTaken
	}
	return nil
}

// output is the script's standard output.
type output struct {
	conn     net.Conn
	from     *bufio.Reader
	stop     func() bool
	complain func(string)
	unsent   atomic.Pointer[error] // why the request broke off

	left, padding int // of the present record
	complaints    []byte
	ended         bool
}

// Read returns io.EOF only if the responder has ended the request.
func (o *output) Read(p []byte) (int, error) {
	for o.left == 0 {
		if o.ended {
			return 0, io.EOF
		}
		if err := o.next(); err != nil {
			return 0, o.failure(err)
		}
	}
	n, err := o.from.Read(p[:min(len(p), o.left)])
	o.left -= n
	return n, o.failure(err)
}

func (o *output) failure(err error) error {
	if unsent := o.unsent.Load(); err != nil && unsent != nil {
		return *unsent
	}
	return unexpected(err)
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// next begins a record of output, or reads another record whole.
func (o *output) next() error {
	if _, err := o.from.Discard(o.padding); err != nil {
		return err
	}
	var h [headerSize]byte
	if _, err := io.ReadFull(o.from, h[:]); err != nil {
		return err
	}
	if h[0] != 1 {
		return errors.New("the answer is not FastCGI")
	}
	size := int(binary.BigEndian.Uint16(h[4:]))
	o.padding = int(h[6])
	if h[1] == stdout {
		o.left = size
		return nil
	}
	content := make([]byte, size)
	if _, err := io.ReadFull(o.from, content); err != nil {
		return err
	}
	switch {
	case h[1] == stderr:
		o.complaints = append(o.complaints, content[:min(size, maxStderr-len(o.complaints))]...)
	case h[1] == endRequest && (size < 8 || content[4] != 0):
		return errors.New("the responder has refused the request")
	case h[1] == endRequest:
		o.ended = true
	}
	return nil
}

// Close ends the request.
func (o *output) Close() error {
	o.stop()
	if len(o.complaints) > 0 && o.complain != nil {
		o.complain(string(o.complaints))
		o.complaints = nil
	}
	return o.conn.Close()
}

// response reads the header of a CGI response (RFC 3875, section 6). Its body lasts until the
// script has ended, whatever length the header announces.
func response(r *http.Request, out *output) (*http.Response, error) {
	limited := &io.LimitedReader{R: out, N: maxHeader}
	text := bufio.NewReader(limited)
	fields, err := textproto.NewReader(text).ReadMIMEHeader()
	if err != nil {
		return nil, unexpected(err)
	}
	limited.N = 1<<63 - 1
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header(fields), ContentLength: -1, Request: r}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{text, out}
	if status := fields.Get("Status"); status != "" {
		number, _, _ := strings.Cut(status, " ")
		resp.StatusCode, err = strconv.Atoi(number)
		if err != nil || resp.StatusCode < 200 || resp.StatusCode > 999 {
			return nil, fmt.Errorf("%q is no status", status)
		}
	} else if fields.Get("Location") != "" {
		resp.StatusCode = http.StatusFound
	}
	if n, err := strconv.ParseInt(fields.Get("Content-Length"), 10, 64); err == nil && n >= 0 {
		resp.ContentLength = n
	} else {
		fields.Del("Content-Length")
	}
	for _, name := range []string{"Status", "Connection", "Keep-Alive", "Transfer-Encoding", "Upgrade"} {
		fields.Del(name)
	}
	return resp, nil
}
