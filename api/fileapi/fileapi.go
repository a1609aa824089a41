// Package fileapi lets another process on the same machine, such as the gateway, read and write a
// volume's files without a mount. It uses HTTP over the daemon's Unix socket. This package is the
// client, and daemon/fileserver is the server.
//
// Invariants:
//
//	F1  Every call ends: with its context, or after the client's limit without progress. If no
//	    daemon runs, it fails at once with Unavailable.
//	F2  Write replaces a file as a whole. Readers see the old content or the new, and the new is
//	    on stable storage when Write returns.
//	F3  A read names the version that it expects. If the file has changed, the result is Stale,
//	    never a mixture of versions.
//	F4  Only one process in the colony holds a lock at a time. The lock ends when it is not renewed
//	    within its TTL, by the daemon's clock, or when the daemon's session dies.
//
// Paths are absolute within the volume and slash-separated. Symlinks within it are followed.
package fileapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// Prefix is the URL path under which the daemon serves these calls.
const Prefix = "/files/"

// Stat describes a file or directory.
type Stat struct {
	Name     string `json:"name"`
	Mode     uint32 `json:"mode"` // as in stat(2)
	Size     int64  `json:"size_bytes"`
	Modified int64  `json:"modified_ns"` // since 1970
	Version  uint64 `json:"version"`     // changes with the file; not ordered
	Ino      uint64 `json:"ino"`
	Path     string `json:"path,omitempty"` // without symlinks; only from Stat
}

// Page is a part of a directory listing, in the volume's order.
type Page struct {
	Entries []Stat `json:"entries"`
	Cookie  uint64 `json:"cookie"` // for the next page; 0 at the end
}

// LockAnswer reports whether a lock was granted.
type LockAnswer struct {
	Granted bool `json:"granted"`
}

// Failure is the body of an error response.
type Failure struct {
	Kind honeyant.Kind `json:"kind"`
	Text string        `json:"error"`
}

// Client calls a daemon. Safe for concurrent use.
type Client struct {
	socket *socket.Client
	limit  time.Duration
}

// maxAnswer limits JSON responses, in bytes.
const maxAnswer = 16 << 20

// New returns a client for the daemon whose socket is at path, without connecting. limit is the
// timeout for each call, and for each piece of a read.
func New(path string, limit time.Duration) *Client {
	return &Client{socket: socket.New(path, socket.Options{Limit: limit, KeepAlive: true}), limit: limit}
}

// Close closes idle connections.
func (c *Client) Close() error {
	c.socket.Close()
	return nil
}

// Stat describes a path. It follows a final symlink.
func (c *Client) Stat(ctx context.Context, path string) (s Stat, err error) {
	err = c.call(ctx, http.MethodGet, "stat", url.Values{"path": {path}}, nil, &s)
	return s, err
}

// List returns up to limit entries of a directory after cookie. Cookie 0 is the start.
func (c *Client) List(ctx context.Context, path string, cookie uint64, limit int) (p Page, err error) {
	q := url.Values{"path": {path}, "cookie": {strconv.FormatUint(cookie, 10)}, "limit": {strconv.Itoa(limit)}}
	err = c.call(ctx, http.MethodGet, "list", q, nil, &p)
	return p, err
}

// Read returns a reader for length bytes of a file, starting at offset. version is the expected
// version, or 0 for any. The reader ends with io.ErrUnexpectedEOF if the file cannot be read that
// far.
func (c *Client) Read(ctx context.Context, path string, version uint64, offset, length int64) (io.ReadCloser, error) {
	q := url.Values{"path": {path}, "version": {strconv.FormatUint(version, 10)}, "offset": {strconv.FormatInt(offset, 10)}, "length": {strconv.FormatInt(length, 10)}}
	ctx, cancel := context.WithCancel(ctx)
	resp, err := c.do(ctx, http.MethodGet, "read", q, nil)
	if err != nil {
		cancel()
		return nil, err
	}
	r := &reader{body: resp.Body, cancel: cancel, limit: c.limit}
	r.timer = time.AfterFunc(c.limit, cancel)
	r.timer.Stop()
	return r, nil
}

// reader applies the timeout to each Read of a body.
type reader struct {
	body   io.ReadCloser
	cancel context.CancelFunc
	limit  time.Duration
	timer  *time.Timer
}

func (r *reader) Read(p []byte) (int, error) {
	r.timer.Reset(r.limit)
	n, err := r.body.Read(p)
	r.timer.Stop()
	if err != nil && err != io.EOF {
		err = honeyant.E("fileapi.Read", honeyant.Unavailable, "", err)
	}
	return n, err
}

func (r *reader) Close() error {
	r.timer.Stop()
	r.cancel()
	return r.body.Close()
}

// Write creates or replaces a file, and creates its parent directories. The content is durable on
// return.
func (c *Client) Write(ctx context.Context, path string, content []byte) (s Stat, err error) {
	err = c.call(ctx, http.MethodPut, "write", url.Values{"path": {path}}, content, &s)
	return s, err
}

// Remove deletes a file, or a directory with all its contents.
func (c *Client) Remove(ctx context.Context, path string) error {
	return c.call(ctx, http.MethodPost, "remove", url.Values{"path": {path}}, nil, nil)
}

// Lock takes the lock on a path for ttl, or renews it for the same owner. It does not wait.
func (c *Client) Lock(ctx context.Context, path, owner string, ttl time.Duration) (granted bool, err error) {
	var a LockAnswer
	q := url.Values{"path": {path}, "owner": {owner}, "ttl_ms": {strconv.FormatInt(ttl.Milliseconds(), 10)}}
	err = c.call(ctx, http.MethodPost, "lock", q, nil, &a)
	return a.Granted, err
}

// Unlock releases a lock. It does nothing if owner does not hold it.
func (c *Client) Unlock(ctx context.Context, path, owner string) error {
	return c.call(ctx, http.MethodPost, "unlock", url.Values{"path": {path}, "owner": {owner}}, nil, nil)
}

func (c *Client) call(ctx context.Context, method, op string, q url.Values, body []byte, result any) error {
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	resp, err := c.do(ctx, method, op, q, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return honeyant.E("fileapi.Call", honeyant.Unavailable, op, err)
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(answer, result); err != nil {
		return honeyant.E("fileapi.Call", honeyant.Corrupt, op, err)
	}
	return nil
}

func (c *Client) do(ctx context.Context, method, op string, q url.Values, body []byte) (*http.Response, error) {
	resp, err := c.socket.Do(ctx, method, Prefix+op+"?"+q.Encode(), body)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err() // not the daemon's fault
	}
	if err != nil {
		return nil, c.socket.Unanswered(ctx, err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	f := Failure{Kind: honeyant.Internal, Text: fmt.Sprintf("status %s: %.200s", resp.Status, text)}
	if json.Unmarshal(text, &f) != nil && resp.StatusCode == http.StatusNotFound {
		f = Failure{honeyant.Unsupported, "this daemon does not give files to other processes; is it older than the gateway?"}
	}
	return nil, &honeyant.Error{Op: "fileapi." + op, Kind: f.Kind, Object: q.Get("path"), Err: errors.New(f.Text)}
}
