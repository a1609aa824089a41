package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
)

// The engine asks every driver before it lists volumes or makes one of its own. namesFile has the
// colony's, and outlives the daemon and the boot. While the colony or the daemon is away, none of
// them becomes a local volume, and calls about other names need not wait.

// namesFile is in the node's directory (doc/format/identity.md).
const namesFile = "docker.names"

const (
	silence   = health.SilentAfter // without a leader's answer; an idle machine asks every 1.5 s
	listEvery = 10 * time.Minute   // for the volumes that appear without a new stamp
)

// names keeps the file up to date.
type names struct {
	stamp  string
	listed time.Time // zero: this daemon has not listed yet
}

// followNames leaves the file as it is while the colony is away.
func (p *Plugin) followNames(ctx context.Context) {
	if p.away() {
		return
	}
	if !hasEngine(p.run) {
		p.forgetNames()
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	err := p.driver.once(func(_ string, c *volumes.Client) error {
		stamp, err := c.Stamp(ctx)
		if err != nil || stamp == p.names.stamp && time.Since(p.names.listed) < listEvery {
			return err
		}
		all, err := c.List(ctx)
		if err != nil {
			return err
		}
		var text []byte
		for _, v := range all {
			text = append(append(text, v.Name...), '\n')
		}
		path := filepath.Join(p.driver.Dir, namesFile)
		if old, err := os.ReadFile(path); err != nil || !bytes.Equal(old, text) {
			if err := config.WriteFile(path, text, 0o600); err != nil {
				p.forgetNames()
				return err
			}
		}
		p.names = names{stamp, time.Now()}
		return nil
	})
	if err != nil {
		p.driver.Log.Debug("docker: cannot note the names of the volumes", "error", err)
	}
}

func (p *Plugin) forgetNames() {
	ForgetNames(p.driver.Dir)
	p.names = names{}
}

// ForgetNames leaves all names to the engine beside the node in dir.
func ForgetNames(dir string) {
	_ = os.Remove(filepath.Join(dir, namesFile)) // it may be gone
}

func (p *Plugin) away() bool {
	_, mounted := p.driver.Mount("")
	return !mounted || p.host.Unheard() >= silence
}

// subject returns the name that a Get asks for, and whether the colony had it. known is false if
// there is no telling, and for other calls. A List is about no volume of the colony.
func subject(dir string, r *http.Request) (name string, ours, known bool) {
	if r.URL.Path != getCall {
		return "", false, r.URL.Path == listCall
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxRequest))
	r.Body = io.NopCloser(bytes.NewReader(body))
	var req request
	if err != nil || json.Unmarshal(body, &req) != nil {
		return "", false, false
	}
	text, err := os.ReadFile(filepath.Join(dir, namesFile))
	return req.Name, slices.Contains(strings.Fields(string(text)), req.Name), err == nil
}

// whileHere returns a context that ends as soon as the colony is away.
func (p *Plugin) whileHere(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for !p.away() && wait.For(ctx, pollEvery) == nil {
		}
	}()
	return ctx, cancel
}
