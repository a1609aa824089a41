// This file says when a colony is ready for a test, whether real or simulated.
//
// A colony answers before it is whole: it still adds voters, checks its machines and counts its
// copies. A test that begins then passes on a quick host and fails on a busy one. So tests wait
// for the states that this package defines, and never for a time.

package localcluster

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant/api"
)

// quorum is the number of voters in a colony of that many machines or more.
const quorum = 3

// IsWhole says what a colony of so many machines still lacks by its status, or returns nil.
func IsWhole(s *api.Status, machines int) error {
	up, voters := 0, 0
	for _, n := range s.Nodes {
		if n.State != "up" || !n.LastHeartbeatOK {
			continue
		}
		up++
		if n.Voter {
			voters++
		}
	}
	switch {
	case s.Leader == "":
		return errors.New("there is no leader")
	case up < machines:
		return fmt.Errorf("%d of %d machines are up", up, machines)
	case machines >= quorum && voters < quorum:
		return fmt.Errorf("%d of %d voters are up", voters, quorum)
	case len(s.Doubt) > 0 && s.CanLose == 0: // an older leader leaves a doubt beside its promise
		return fmt.Errorf("status is in doubt: %q", s.Doubt)
	case s.Chunks.UnderReplicated > 0 || s.Chunks.Lost > 0:
		return fmt.Errorf("copies are missing: %+v", s.Chunks)
	}
	return nil
}

// HasSpare is Whole for a test that goes on to stop a machine: status must say that one can fail.
func HasSpare(s *api.Status, machines int) error {
	if err := IsWhole(s, machines); err != nil {
		return err
	}
	if s.CanLose < 1 {
		return fmt.Errorf("no machine can fail: %q", s.Summary)
	}
	return nil
}
