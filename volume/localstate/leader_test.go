package localstate_test

import (
	"testing"

	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/session"
	"github.com/honeyant/honeyant/volume/volumetest"
)

// Package volumetest imports localstate, so the tests inside localstate cannot import it.
func init() {
	localstate.NewLeader = func(t *testing.T) func() session.Leased {
		c := volumetest.NewCluster(t, 1, 1<<30)
		return func() session.Leased { return c.NewLeased(t, nil) }
	}
}
