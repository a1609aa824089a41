package upstream

import (
	"bytes"
	"io"
	"net"
	"regexp"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// looseConn mends the header of the one response that its connection carries: old devices write
// lines that net/http refuses.
type looseConn struct {
	net.Conn
	mended bytes.Buffer // read from the connection, but not yet by the transport
	done   bool         // the header is over; what follows passes as it is
}

// NetConn returns the connection below.
func (c *looseConn) NetConn() net.Conn { return c.Conn }

// maxLoose bounds a header that has no end, in bytes.
const maxLoose = 256 << 10

// Read reads; what comes first is the header.
func (c *looseConn) Read(p []byte) (int, error) {
	for !c.done && c.mended.Len() == 0 {
		if err := c.header(); err != nil {
			return 0, err
		}
	}
	if c.mended.Len() > 0 {
		return c.mended.Read(p)
	}
	return c.Conn.Read(p)
}

// header reads one header, of an interim response perhaps, and mends it.
func (c *looseConn) header() error {
	var raw []byte
	piece := make([]byte, 4<<10)
	for {
		n, err := c.Conn.Read(piece)
		raw = append(raw, piece[:n]...)
		for { // interim responses may come in one piece with what follows
			end := headerEnd(raw)
			if end < 0 {
				break
			}
			text, interim := repairHeader(raw[:end])
			c.mended.WriteString(text)
			if raw = raw[end:]; !interim {
				c.mended.Write(raw)
				c.done = true
				return nil
			}
		}
		if err == nil && len(raw) < maxLoose {
			continue
		}
		c.done = true // net/http says what is wrong
		c.mended.Write(raw)
		if c.mended.Len() == 0 && err != nil {
			return err
		}
		return nil
	}
}

// headerEnd returns where the empty line after a header ends, -1 if it has not come.
func headerEnd(p []byte) int {
	for at := 0; ; {
		end := bytes.IndexByte(p[at:], '\n')
		if end < 0 {
			return -1
		}
		if line := bytes.TrimRight(p[at:at+end], "\r"); len(line) == 0 && at > 0 {
			return at + end + 1
		}
		at += end + 1
	}
}

// statusLine is one as devices write it: "http/1.1 200 OK", "HTTP/1.1 200OK", "ICY 200 OK".
var statusLine = regexp.MustCompile(`^(?i:HTTP/1(\.[01])?|ICY) +([1-9][0-9][0-9])(.*)$`)

// repairHeader writes a header as net/http takes it, and drops the lines that say nothing.
func repairHeader(header []byte) (text string, interim bool) {
	var out []string
	coded := false
	for i, line := range strings.Split(strings.TrimRight(string(header), "\r\n"), "\n") {
		line = strings.TrimRight(line, "\r")
		if i == 0 {
			if m := statusLine.FindStringSubmatch(line); m != nil {
				version := "HTTP/1.1"
				if m[1] != ".1" {
					version = "HTTP/1.0"
				}
				line, interim = version+" "+m[2]+" "+printable(strings.TrimSpace(m[3])), m[2][0] == '1' && m[2] != "101"
			}
			out = append(out, line)
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = strings.TrimSpace(name), printable(strings.TrimSpace(value))
		if !ok || !httpguts.ValidHeaderFieldName(name) {
			continue
		}
		if strings.EqualFold(name, "Transfer-Encoding") {
			if coded || !strings.EqualFold(value, "chunked") {
				continue // said twice, or "identity", which is none
			}
			coded = true
		}
		out = append(out, name+": "+value)
	}
	return strings.Join(out, "\r\n") + "\r\n\r\n", interim
}

// printable has spaces where control characters were.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
}

var _ io.Reader = (*looseConn)(nil)
