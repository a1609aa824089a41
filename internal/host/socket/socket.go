// Package socket is the HTTP client for the Unix sockets of the daemon and the gateway. It also
// reserves free TCP ports.
package socket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// Options are a Client's. With none, it connects anew for each request and waits as long as the
// request's context lasts.
type Options struct {
	Dial      func(context.Context) (net.Conn, error) // nil: connect to the path
	Limit     time.Duration                           // for connecting, and for an answer's header
	KeepAlive bool                                    // reuse connections; then Close the client
	BodyType  string                                  // the Content-Type of requests, if the server needs one
}

// Client sends requests to one socket. It is safe for concurrent use.
type Client struct {
	path     string
	bodyType string
	http     http.Client
	kept     http.Client // reuses connections
}

// New returns a client for the socket at path, without connecting.
func New(path string, o Options) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		if o.Dial != nil {
			return o.Dial(ctx)
		}
		d := net.Dialer{Timeout: o.Limit}
		return d.DialContext(ctx, "unix", path)
	}
	client := func(keep bool) http.Client {
		return http.Client{Transport: &http.Transport{
			DialContext: dial, ResponseHeaderTimeout: o.Limit, DisableCompression: true,
			DisableKeepAlives: !keep, MaxIdleConnsPerHost: 16, IdleConnTimeout: 15 * time.Second,
		}}
	}
	return &Client{path: path, bodyType: o.BodyType, http: client(o.KeepAlive), kept: client(true)}
}

type regularKey struct{}

// Regular marks a request that is repeated for as long as the program runs, and so keeps its
// connection. It can fail if the server closes that just then.
func Regular(ctx context.Context) context.Context {
	return context.WithValue(ctx, regularKey{}, true)
}

// Close closes idle connections.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.kept.CloseIdleConnections()
}

// Do sends a request for target, an escaped path with its query. It returns an answer of any
// status, whose body the caller must close.
func (c *Client) Do(ctx context.Context, method, target string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://honeyant"+target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.bodyType != "" {
		req.Header.Set("Content-Type", c.bodyType)
	}
	if ctx.Value(regularKey{}) != nil {
		return c.kept.Do(req)
	}
	return c.http.Do(req)
}

// ErrNoDaemon is in the error of Unanswered if nobody listens.
var ErrNoDaemon = errors.New("no daemon answers")

// Unanswered tells a person why the daemon gave no answer. err is from Do or from reading a body.
// Kinds: Permission, Unavailable; none if the caller gave up.
func (c *Client) Unanswered(ctx context.Context, err error) error {
	var failed *net.OpError
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return interrupted{}
	case ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("the daemon at %s does not answer: it is suspended, or the machine is overloaded", c.path)
	case errors.Is(err, os.ErrPermission):
		return &honeyant.Error{Kind: honeyant.Permission, Err: fmt.Errorf("cannot use %s: permission denied; run it with sudo", c.path)}
	case errors.As(err, &failed) && failed.Op == "dial":
		err = fmt.Errorf("%w at %s; start it with: %s", ErrNoDaemon, c.path, howto.StartFor(c.path))
	default:
		err = fmt.Errorf("the daemon at %s ended before it answered", c.path)
	}
	return &honeyant.Error{Kind: honeyant.Unavailable, Err: err}
}

// interrupted is the error of a call whose caller gave up, by Ctrl-C for example.
type interrupted struct{}

func (interrupted) Error() string { return "interrupted" }

// Is matches context.Canceled.
func (interrupted) Is(target error) bool { return target == context.Canceled }
