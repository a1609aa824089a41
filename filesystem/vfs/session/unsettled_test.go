package session_test

import (
	"testing"

	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

func TestLowWater(t *testing.T) {
	var c session.Unsettled
	want := func(low uint64) {
		t.Helper()
		if got := c.LowWater(); got != low {
			t.Fatalf("%d, want %d", got, low)
		}
	}
	want(1)
	first, second := c.Next(), c.Next()
	want(first)
	c.Keep(first) // a chunk of two files
	c.Settle(first)
	want(first)
	c.Settle(first)
	want(second)
	c.Settle(first) // once too often is harmless
	want(second)
	c.Keep(first) // its commit waits in the journal
	want(first)
	c.Settle(first)
	c.Settle(second)
	want(second + 1)
}
