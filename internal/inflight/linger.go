package inflight

import (
	"errors"
	"syscall"
	"time"
)

// lingerAtMost bounds how long a client that goes on sending is read from after its answer, however
// busy it is.
const lingerAtMost = 30 * time.Second

// Unheard says that the client may still be sending what nobody reads. A connection that is closed
// over unread bytes is reset, and the client's system throws away the answer with it (RFC 9112,
// 9.6): Close then goes on reading until the client has heard.
func (c *Conn) Unheard() { c.unheard.Store(true) }

// lingers closes the sending side and reads on, and reports whether it does. The limit close counts
// from the last byte that came.
func (c *Conn) lingers() bool {
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || !c.unheard.Load() || c.ending.Load() != nil || c.reset.Load() || c.eof.Load() ||
		half.CloseWrite() != nil || c.Conn.SetReadDeadline(time.Now().Add(lingerAtMost)) != nil {
		return false
	}
	go func() {
		defer c.leave()
		buf := make([]byte, 16<<10)
		for {
			if _, err := c.Read(buf); err != nil {
				return
			}
		}
	}()
	return true
}

// Uploads says whether a request with a body is on its way to the origin. An origin that refuses it
// may answer and close while the body is being sent. The error of that write waits until the
// connection is closed: net/http would take it for the end of all, and not read the answer.
func (c *Conn) Uploads(is bool) { c.uploads.Store(is) }

// unsent reports whether err is of a write to an origin that may have answered.
func (c *Conn) unsent(err error) bool {
	return err != nil && c.uploads.Load() && c.begun.Load() && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET))
}
