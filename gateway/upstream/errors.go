package upstream

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// Error is what the origin did wrong, after a connection was there.
type Error struct {
	*inflight.Ending
	cause error
}

// Unwrap is the Ending alone: the cause may be a cancelled context, which would look as if the
// client had gone.
func (e *Error) Unwrap() error { return e.Ending }

// HTTPStatus is 504 for a deadline, else 502.
func (e *Error) HTTPStatus() int { return statusOf(e.Ending) }

// ConnectError is the failure to get a connection: nothing of the request was sent, so that
// another origin may be tried.
type ConnectError struct{ *inflight.Ending }

// Unwrap is the Ending.
func (e *ConnectError) Unwrap() error { return e.Ending }

// HTTPStatus is 504 for a deadline, else 502.
func (e *ConnectError) HTTPStatus() int { return statusOf(e.Ending) }

func statusOf(why *inflight.Ending) int {
	if why.Timeout() {
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}

// lengthRequired refuses a body without a length for an origin that speaks HTTP/1.0.
type lengthRequired struct{}

// Error says what to do.
func (lengthRequired) Error() string {
	return "the origin speaks HTTP/1.0, which needs a Content-Length for a request body"
}

// HTTPStatus is 411.
func (lengthRequired) HTTPStatus() int { return http.StatusLengthRequired }

// classify says what an error of a round trip means.
func classify(err error, conn *inflight.Conn, connected bool) *inflight.Ending {
	say := func(id logcode.ID, text string) *inflight.Ending {
		return &inflight.Ending{Code: id, By: "origin", Text: text}
	}
	var (
		dns     *net.DNSError
		bad     *tls.CertificateVerificationError
		name    x509.HostnameError
		unknown x509.UnknownAuthorityError
		invalid x509.CertificateInvalidError
		record  tls.RecordHeaderError
		network *net.OpError
	)
	switch {
	case errors.As(err, &dns):
		return say(logcode.OriginName, "the origin's name was not found: "+dns.Error())
	case errors.As(err, &bad), errors.As(err, &name), errors.As(err, &unknown), errors.As(err, &invalid):
		return say(logcode.OriginCert, "the origin's certificate is invalid: "+err.Error())
	case errors.As(err, &record):
		return say(logcode.OriginTLS, "the origin sent invalid TLS: "+err.Error())
	case errors.As(err, &network) && network.Op == "remote error", strings.Contains(err.Error(), "tls: server selected unsupported protocol version"):
		// crypto/tls has no type for the alerts that come over TCP.
		return say(logcode.OriginAlert, "the origin and the gateway did not agree on TLS: "+err.Error())
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return say(logcode.OriginRefused, "the origin refused the connection: "+err.Error())
	case !connected && isTimeout(err):
		// The dialer's own limit was shorter than origin_connect.
		return &inflight.Ending{Code: logcode.OriginConnect, By: "origin", Text: "the origin did not accept the connection in time: " + err.Error()}
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), conn != nil && conn.SawReset():
		return say(logcode.OriginReset, "the origin reset the connection before it answered")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), conn != nil && conn.SawEOF():
		return say(logcode.OriginTruncated, "the origin closed the connection before it answered")
	case !connected:
		return say(logcode.OriginRefused, "no connection to the origin: "+err.Error())
	}
	return say(logcode.OriginMalformed, "the origin's response breaks the rules of HTTP: "+err.Error())
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}
