package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"sync"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp/reverseproxy"

	"github.com/honeyant/honeyant/api/door"
)

const (
	// followFresh is how long an answer of the daemon is used without asking again.
	followFresh = 500 * time.Millisecond
	// followPatience is how long requests wait for the next answer before they use the last one.
	followPatience = 200 * time.Millisecond
	// followDeadline bounds a question to the daemon.
	followDeadline = 3 * time.Second
)

// followModule is the upstream that owns a directory of the colony:
//
//	reverse_proxy {
//		dynamic honeyant /srv/colony/app 8080
//	}
type followModule struct {
	Dir    string `json:"dir"` // on a mount of this machine
	Port   string `json:"port"`
	Socket string `json:"socket,omitempty"` // of the daemon; default: the one that has mounted Dir

	owner *ownerCache
	trial *ownerCache // for the probes of a release in copies
}

// CaddyModule implements caddy.Module.
func (m *followModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.reverse_proxy.upstreams.honeyant", New: func() caddy.Module { return new(followModule) }}
}

// UnmarshalCaddyfile reads `honeyant DIRECTORY PORT { socket FILE }`.
func (m *followModule) UnmarshalCaddyfile(d *caddyfile.Dispenser) error {
	const usage = "write: dynamic honeyant DIRECTORY PORT { socket FILE }"
	if d.Next(); !d.AllArgs(&m.Dir, &m.Port) {
		return d.Err(usage)
	}
	for d.NextBlock(0) {
		if d.Val() != "socket" || !d.AllArgs(&m.Socket) {
			return d.Err(usage)
		}
	}
	if err := CheckFollow(m.Dir, m.Port); err != nil {
		return d.WrapErr(err)
	}
	return nil
}

// CheckFollow says what is wrong with the directory and the port of a service.
func CheckFollow(dir, port string) error {
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%q is no port", port)
	}
	if !path.IsAbs(dir) {
		return fmt.Errorf("%q is no absolute path", dir)
	}
	return nil
}

// Provision connects nothing yet: the daemon may start later.
func (m *followModule) Provision(caddy.Context) error {
	m.owner = &ownerCache{ask: door.ServiceAddress(m.Dir, m.Port, m.Socket)}
	m.trial = &ownerCache{ask: door.TrialAddress(m.Dir, m.Port, m.Socket)}
	return CheckFollow(m.Dir, m.Port)
}

// GetUpstreams returns the owner. After an error, Caddy tries again or answers 503.
func (m *followModule) GetUpstreams(r *http.Request) ([]*reverseproxy.Upstream, error) {
	owner := m.owner
	if triesCopies(r) {
		owner = m.trial
	}
	address, err := owner.address(r.Context())
	if err != nil {
		return nil, err
	}
	return []*reverseproxy.Upstream{{Dial: address}}, nil
}

// ownerCache keeps the last answer while the daemon gives none, so that its restart or an election
// does not interrupt the site. At worst, that machine refuses the connection.
type ownerCache struct {
	ask func(context.Context) (address string, err error) // "" if nobody owns the directory

	mu       sync.Mutex
	last     string
	err      error
	asked    time.Time
	answered chan struct{} // of the question that is under way, or nil
}

func (c *ownerCache) address(ctx context.Context) (string, error) {
	c.mu.Lock()
	if c.answered == nil && time.Since(c.asked) > followFresh {
		c.asked, c.answered = time.Now(), make(chan struct{})
		go c.refresh()
	}
	answered, patience := c.answered, followDeadline
	if c.last != "" {
		patience = followPatience - time.Since(c.asked)
	}
	c.mu.Unlock()
	if answered != nil {
		select {
		case <-answered:
		case <-time.After(patience):
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == "" {
		return "", cmp.Or(c.err, errors.New("no machine owns the directory; see: honeyant service ls"))
	}
	return c.last, nil
}

func (c *ownerCache) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), followDeadline)
	defer cancel()
	address, err := c.ask(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = err; err == nil {
		c.last = address
	}
	close(c.answered)
	c.answered = nil
}

var (
	_ caddy.Provisioner           = (*followModule)(nil)
	_ reverseproxy.UpstreamSource = (*followModule)(nil)
)
