// The board forgets the starts with each version. But a restart, a restore or a change that is
// taken back brings the same definition again. So each machine notes how that has started there.
// Releases that need the same of a machine also share a second note.
//
// Invariant: only the board judges a start, and a real start counts for more than a trial. A
// release that fails takes nothing from an earlier one that comes back.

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
