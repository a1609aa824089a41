// This file builds the image of a lone Dockerfile in the deploy's own process, while no machine
// runs the application. Only the image tells whether the release may run in copies.

package supervisor

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/source"
)

// BuildHere is PrepareImages for the Service's Release. It leaves the work to the start if this
// machine could not run the image. output gets the lines of the build.
func BuildHere(ctx context.Context, s *Service, output func(line string)) error {
	allowed, _ := spec.LoadAllowedRoles(s.NodeDir) // then it allows nothing
	if !allowed.Services || compose.Ping(ctx) != nil || compose.CheckProgram(ctx) != nil {
		return nil
	}
	s.Command = source.ComposeCommand(s.Release.App)
	if err := learnSelf(ctx, s); err != nil {
		return err
	}
	r, err := s.Load(ctx)
	if err != nil || len(r.Local) > 0 { // it must start on the machine with those data
		return err
	}
	w := newWorkshop(s, s.Release, r)
	w.output = output
	if err := w.getImages(ctx); err != nil {
		return err
	}
	return w.storeForOthers(ctx)
}

// storeForOthers lets the release start on any machine. Without room for it, this one will do.
func (w *workshop) storeForOthers(ctx context.Context) error {
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, w.call, &machines)
	if !slices.ContainsFunc(machines, func(m spec.Machine) bool { return m.ID != w.Self.ID && m.Report.Allowed.Services }) {
		return err
	}
	r, err := w.change(ctx, func(r *spec.DataRecord) {
		for key := range w.pins {
			if pin, isPinned := r.Images[key]; isPinned {
				pin.Wanted = true
				r.Images[key] = pin
			}
		}
	})
	if err == nil {
		_ = imageStore{w.Service}.serve(ctx, r) // the runner tries again, and reports it
	}
	return err
}

// IsStateless reports whether the Service's Release is known to have no volume, and no other data
// that a new container would lack.
func IsStateless(ctx context.Context, s *Service) (bool, error) {
	r, err := s.Load(ctx)
	if err != nil {
		return false, err
	}
	volumes, err := s.names(volumesDir)
	pins := r.PinsOf(s.Release.Number)
	hasVolume := func(pin spec.PinnedImage) bool { return !pin.Stateless }
	return len(pins) > 0 && !slices.ContainsFunc(pins, hasVolume) && len(volumes)+len(r.Local) == 0 && r.Disposable(), err
}
