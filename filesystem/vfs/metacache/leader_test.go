package metacache_test

import (
	"testing"

	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// Package vfstest imports metacache, so the tests inside metacache cannot import it.
func init() {
	metacache.NewLeader = func(t *testing.T) func() session.Leased {
		c := vfstest.NewCluster(t, 1, 1<<30)
		return func() session.Leased { return c.NewLeased(t, nil) }
	}
}
