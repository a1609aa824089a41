// This file decides where a job may run. If one machine owns its application, the job runs only
// there, since no other may change the directory.

package agent

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/remote"
)

// isPlace reports whether an application's jobs may start on a machine.
func isPlace(ctx context.Context, colony registry.Client, live spec.LiveApp, self honeyant.NodeID) (bool, error) {
	if live.RunsAnywhere() {
		return true, nil
	}
	place, err := remote.PlaceOf(ctx, colony, live.Service)
	return place == self, err
}

// ownerOf returns 0 if no machine owns the application's directory.
func ownerOf(ctx context.Context, colony registry.Client, live spec.LiveApp) (owner honeyant.NodeID, err error) {
	if live.HasOwner() {
		err = spec.ServiceOwnerMethod.Call(ctx, colony.Call, live.Service.Path, &owner)
	}
	return owner, err
}

// isPaused reports whether a restore is under way. That takes a service's definition away.
func isPaused(live spec.LiveApp) bool {
	return live.Release.Paused || slices.ContainsFunc(live.Sites, func(s spec.Site) bool {
		return s.Release.Paused || s.Follow != "" && live.Service == nil
	})
}

// noteObstacle leaves a claim alone, whose age would begin anew.
func noteObstacle(ctx context.Context, colony registry.Client, id spec.JobID, p spec.Problem) error {
	return spec.UpdateJobState(ctx, colony, id, func(s *spec.JobState) error {
		if s.Running == nil {
			s.Obstacle = p
		}
		return nil
	})
}
