package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// Client calls a daemon through its socket. Safe for concurrent use.
type Client struct {
	socket *socket.Client
	dir    string
}

// NewClient is for the daemon of the node directory dir; nothing is connected yet.
func NewClient(dir string) *Client {
	either := func(ctx context.Context) (net.Conn, error) { return dial(ctx, dir) }
	return &Client{socket.New(filepath.Join(dir, SocketName), socket.Options{Dial: either}), dir}
}

// Call sends params (nil: none) to method and decodes the answer into result (nil: ignored).
// Errors have the Kind that the daemon gave; Unavailable if no daemon answers.
func (c *Client) Call(ctx context.Context, method string, params, result any) error {
	body := []byte{}
	if params != nil {
		var err error
		if body, err = json.Marshal(params); err != nil {
			return honeyant.E("admin.Call", honeyant.Internal, method, err)
		}
	}
	resp, err := c.socket.Do(ctx, http.MethodPost, "/v1/"+method, body)
	if err != nil {
		return c.unreached(ctx, err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return c.socket.Unanswered(ctx, err)
	}
	if resp.StatusCode != http.StatusOK {
		var f failure
		if json.Unmarshal(answer, &f) != nil || f.Error == "" {
			f = failure{Kind: honeyant.Internal, Error: fmt.Sprintf("status %s: %.200s", resp.Status, answer)}
		}
		return &Remote{Kind: f.Kind, Text: f.Error, TimedOut: f.TimedOut}
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(answer, result); err != nil {
		return honeyant.E("admin.Call", honeyant.Corrupt, method, err)
	}
	return nil
}

// unreached tells why no daemon took a call. Starting one does not help while it lacks its key, or
// after a removal.
func (c *Client) unreached(ctx context.Context, err error) error {
	if ctx.Err() == nil && config.WasRemoved(c.dir) {
		return &honeyant.Error{Kind: honeyant.Unavailable, Err: config.ErrRemoved}
	}
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		if clone := config.RefusedAsClone(c.dir); clone != nil {
			return &honeyant.Error{Kind: honeyant.Unavailable, Err: clone}
		}
		if locked := config.AwaitedKey(c.dir); locked != nil {
			return &honeyant.Error{Kind: honeyant.Unavailable, Err: locked}
		}
		// This comes last, since a power cut leaves its marker behind.
		if older := config.AwaitedUpgrade(c.dir); older != nil {
			return &honeyant.Error{Kind: honeyant.Unavailable, Err: older}
		}
	}
	return c.socket.Unanswered(ctx, err)
}

// pingDeadline bounds Ping.
const pingDeadline = 5 * time.Second

// Ping returns Unavailable if no daemon answers promptly.
func (c *Client) Ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingDeadline)
	defer cancel()
	if err := PingMethod.Query(ctx, c.Call, nil); Unreachable(err) {
		return err
	}
	return nil // any answer shows that it runs
}

// Remote is an error that the daemon answered; its text is the daemon's.
type Remote struct {
	Kind honeyant.Kind
	Text string
	// TimedOut marks a deadline of the daemon, which has no kind.
	TimedOut bool `json:"-"`
}

// Error returns the daemon's text.
func (r *Remote) Error() string { return r.Text }

// Is matches the Kind.
func (r *Remote) Is(target error) bool {
	k, ok := target.(honeyant.Kind)
	return ok && k == r.Kind
}

// Unreachable reports whether err means that nobody answered at all.
func Unreachable(err error) bool {
	var remote *Remote
	return !errors.As(err, &remote) && errors.Is(err, honeyant.Unavailable)
}

// UserSocket returns the path of the socket that every user may call. It lies beside the node's
// directory, which they cannot enter.
func UserSocket(dir string) string { return filepath.Clean(dir) + ".sock" }

// dial connects to the daemon of dir: to its UserSocket if the other one is closed to this user.
func dial(ctx context.Context, dir string) (net.Conn, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", filepath.Join(dir, SocketName))
	if !errors.Is(err, os.ErrPermission) {
		return c, err
	}
	dir, _ = filepath.Abs(dir) // if it fails, so does Stat
	home, err1 := os.Stat(dir)
	socket, err2 := os.Lstat(UserSocket(dir))
	// In a directory such as /tmp, anybody could have put a socket there.
	if err1 != nil || err2 != nil || home.Sys().(*syscall.Stat_t).Uid != socket.Sys().(*syscall.Stat_t).Uid {
		return nil, err
	}
	return d.DialContext(ctx, "unix", UserSocket(dir))
}
