// This file notes on each machine how a definition has started there, since the leader forgets that
// with each version. Releases with the same requirements share a second note. Only the leader
// judges a start, a real start outweighs a test start, and a failed release does not spoil an
// earlier one's note.

package supervisor

import (
	"context"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
)

// Judged is for failover.Client.
func (c *Candidate) Judged(start string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if start != c.verdict {
		c.start, c.verdict = start, start
		wait.Wake(c.judged)
	}
}

func (c *Candidate) keepNote(ctx context.Context) {
	var shared string
	if c.SharedNote != nil {
		shared = c.SharedNote(ctx)
	}
	c.inherit(shared)
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.judged:
		}
		c.mu.Lock()
		start := c.start
		c.mu.Unlock()
		writeNote(c.Note, start)
		if shared != "" {
			writeNote(shared, start)
		}
	}
}

// inherit lets the shared note count for a definition that has none of its own.
func (c *Candidate) inherit(shared string) {
	noted, _ := os.ReadFile(shared) // then no such release has started here
	c.mu.Lock()
	inherits := c.start == "" && string(noted) == failover.Worked
	if inherits {
		c.start = failover.Worked
	}
	c.mu.Unlock()
	if inherits {
		writeNote(c.Note, failover.Worked)
	}
}

func writeNote(file, start string) {
	err := os.MkdirAll(filepath.Dir(file), 0o700)
	if err == nil {
		err = config.WriteFile(file, []byte(start), 0o600)
	}
	if err != nil {
		_ = os.Remove(file) // that works on a full disk too
	}
}
