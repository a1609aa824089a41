// This file counts open shells, since data are restored automatically only if nobody can have
// written. A command is counted before its machine asks whether it may begin.

package remote

import (
	"context"
	"sync"
)

// sessions counts the commands of each application.
type sessions struct {
	mu   sync.Mutex
	open map[string]int
}

// add returns the new count.
func (s *sessions) add(app string, change int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[string]int{}
	}
	s.open[app] += change
	count := s.open[app]
	if count == 0 {
		delete(s.open, app)
	}
	return count
}

// Sessions names the machines on which a command of an application, or a prompt of its database,
// is open. It asks all that are up.
func (c *Client) Sessions(ctx context.Context, app string) (names []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, tailDeadline)
	defer cancel()
	all, err := c.machines(ctx)
	for _, m := range all {
		if !m.up || !m.Services {
			continue
		}
		l, err := c.open(ctx, m.id, request{Sessions: app})
		if err != nil {
			return nil, m.blame(err)
		}
		count, err := l.copyOutput(nil, nil)
		l.close()
		if err != nil {
			return nil, m.blame(err)
		}
		if count > 0 {
			names = append(names, m.name)
		}
	}
	return names, err
}
