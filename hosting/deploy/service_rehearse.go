// This file rehearses a fail-over by moving a service to each stand-by in turn. The leader judges
// each start, so an interrupted rehearsal leaves nothing to clean up.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/wait"
)

// rehearsalPace is the time between two looks at the service.
const rehearsalPace = 500 * time.Millisecond

// rehearsal keeps its service as it was last seen.
type rehearsal struct {
	*ListedService
	call controller.Call
	say  func(string)
}

// Rehearse tries a service on each machine that is untried or has failed, and moves it back.
func Rehearse(ctx context.Context, call controller.Call, s *ListedService, say func(string)) error {
	return rehearsal{s, call, say}.run(ctx)
}

func (r rehearsal) run(ctx context.Context) (failures error) {
	switch {
	case len(r.LocalData) > 0:
		return fmt.Errorf("%s would move without its data. On %s: %s. %s", r.Path, r.LocalData[0].Machine, r.LocalData[0].Text, r.LocalData[0].Do)
	case !r.Proven && len(r.Problems) > 0 && r.Problems[0].Kind != failover.Killed:
		return fmt.Errorf("%s must work first. %s %s", r.Path, r.Problems[0].Text, r.Problems[0].Do)
	case r.Node == "" || len(r.Standby) == 0:
		return fmt.Errorf("%s must run, and another machine must stand by; see: honeyant service ls", r.Path)
	}
	err := r.await(ctx, func() bool { return r.Proven })
	if err != nil {
		return err
	}
	home := r.Name
	for _, machine := range slices.Clone(r.Standby) {
		switch {
		case BoardRun(&r.ServiceStatus).LacksMemory(machine): // the kernel might kill another service
			failures = errors.Join(failures, fmt.Errorf("%s needs %s of memory, and %s has %s free", r.Path, human.Size(r.Memory), machine, human.Size(r.FreeMemory[machine])))
		case BoardRun(&r.ServiceStatus).Mark(machine) != "" && ctx.Err() == nil:
			r.say(fmt.Sprintf("Trying %s on %s...", r.Path, machine))
			failures = errors.Join(failures, r.try(ctx, machine))
		}
	}
	return errors.Join(failures, r.moveTo(ctx, home))
}

// try returns nil once the start on a machine has worked.
func (r rehearsal) try(ctx context.Context, machine string) error {
	before := failureOn(&r.ServiceStatus, machine)
	failed := func() bool {
		now := failureOn(&r.ServiceStatus, machine)
		return now != before && now.Machine != ""
	}
	err := r.moveTo(ctx, machine)
	if err == nil {
		err = r.await(ctx, func() bool { return r.Proven || r.Name != machine })
	}
	switch {
	case failed():
		return fmt.Errorf("%s cannot run %s: %s. See: honeyant status", machine, r.Path, failureOn(&r.ServiceStatus, machine).Cause)
	case err == nil && r.Name != machine:
		return fmt.Errorf("%s did not keep %s; see: honeyant service ls", machine, r.Path)
	}
	return err
}

// failureOn returns the zero value unless the last start on a machine has failed.
func failureOn(s *api.ServiceStatus, machine string) api.ServiceFailure {
	i := slices.IndexFunc(s.Failed, func(f api.ServiceFailure) bool { return f.Machine == machine })
	if i < 0 {
		return api.ServiceFailure{}
	}
	return s.Failed[i]
}

// moveTo first lets a move end that follows a failed start.
func (r rehearsal) moveTo(ctx context.Context, machine string) error {
	err := r.await(ctx, func() bool {
		return r.State == failover.Running || r.State == failover.Starting && r.Name != machine
	})
	if err != nil {
		return err
	}
	r.ServiceStatus, err = HandOver(ctx, r.call, r.ServiceStatus, machine)
	return err
}

func (r rehearsal) await(ctx context.Context, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, HandOverDeadline)
	defer cancel()
	for ; ctx.Err() == nil; _ = wait.For(ctx, rehearsalPace) {
		var all []api.ServiceStatus
		_ = api.ServiceLsMethod.Query(ctx, r.call, &all) // a change of leader passes
		i := slices.IndexFunc(all, func(s api.ServiceStatus) bool { return s.Inode == r.Inode })
		if i < 0 {
			continue
		}
		r.ServiceStatus = all[i]
		if done() {
			return nil
		}
	}
	return fmt.Errorf("%s does not answer steadily after %s; see: honeyant service ls", r.Path, HandOverDeadline)
}
