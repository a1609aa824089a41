package raft_test

import (
	"fmt"
	"testing"
	"time"
)

// raft retries a follower after up to 10 s, and then sends what the log had before that pause.
func TestBacklogIsSentWithoutNewEntries(t *testing.T) {
	inBubble(t, func(c *cluster) {
		c.found(3)
		lead := c.leader()
		late := lead.id%3 + 1
		c.stop(late)
		time.Sleep(time.Minute)
		c.start(late)
		for i := range 800 {
			c.propose(fmt.Sprint("entry ", i))
		}
		c.stop(late%3 + 1)
		time.Sleep(15 * time.Second)
		began := time.Now()
		if c.propose("last"); time.Since(began) > time.Second {
			t.Errorf("a commit waited %v for the backlog", time.Since(began))
		}
		c.agree(801)
	})
}
