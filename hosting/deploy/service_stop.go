// This file waits for a removed service to stop, which is when no runner reports on it.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// StandbyDeadline is how long the other machines may take to follow a change of a service.
	StandbyDeadline = 20 * time.Second
	stopPace        = 500 * time.Millisecond
)

// ForgetOwner makes a directory that its service has released an ordinary one again.
func ForgetOwner(ctx context.Context, call controller.Call, path string) {
	var owner api.Ownership
	dir := api.OwnerRequest{Path: path, InVolume: true}
	if api.OwnerGetMethod.Call(ctx, call, dir, &owner) == nil && owner.Node == "" && len(owner.KeptOut) == 0 {
		_ = api.OwnerRmMethod.Call(ctx, call, dir, nil) // a released directory does no harm
	}
}

// AwaitStop takes a silent owner for stopped once its command must have been killed.
func AwaitStop(ctx context.Context, call controller.Call, path string, limit time.Duration) (s ListedService, _ error) {
	heard := time.Now()
	for began := heard; time.Since(began) < limit; _ = wait.For(ctx, stopPace) {
		v, err := SurveyServices(ctx, call, "")
		if ctx.Err() != nil {
			return s, errors.New("interrupted; the service is removed, and its stop goes on")
		}
		if err != nil { // a change of leader passes
			continue
		}
		s = v.Service(path)
		if len(s.Standby) > 0 || s.State != failover.Silent {
			heard = time.Now()
		}
		if len(s.Runners()) == 0 || time.Since(heard) > StandbyDeadline {
			return s, nil
		}
	}
	return s, fmt.Errorf("the service is removed, but %s has not stopped it after %s; see: honeyant service ls", spec.Listed(s.Runners()), limit)
}
