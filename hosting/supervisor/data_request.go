// This file records a person's request to move or abandon local data. The machine that has them
// carries it out, even if the command dies.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// idleDeadline is how long MoveIn waits while no machine prepares a start. It allows for a stop.
const idleDeadline = 5 * time.Minute

func refuse(format string, args ...any) error {
	return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(format, args...))
}

// Reports returns what the machines that answer say of the service, by machine.
func (s *Service) Reports(ctx context.Context) (map[spec.DataMachine]spec.ServiceReport, error) {
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, s.call, &machines)
	all := map[spec.DataMachine]spec.ServiceReport{}
	for _, m := range machines {
		for _, r := range m.Report.Services {
			if m.Heard && r.Path == s.Path {
				all[spec.DataMachine{ID: m.ID, Name: m.Name}] = r
			}
		}
	}
	return all, err
}

// Ignore says that a path or a volume has no data.
func (s *Service) Ignore(ctx context.Context, key string) error {
	_, err := s.update(ctx, func(r *spec.DataRecord) error {
		listed := len(r.Local)
		r.Local = slices.DeleteFunc(r.Local, func(i spec.DataItem) bool {
			return spec.KeyWithin(i.Key(), key) || i.InLayer() && spec.KeyWithin(i.Path, key)
		})
		isPath := filepath.IsAbs(key) || s.line() != nil && strings.Contains(key, ":/") // in a container
		if len(r.Local) == listed && !isPath && !slices.Contains(r.Ignored, key) {
			return refuse("%q is neither an absolute path nor a volume on a local disk; see: %s", key, s.step())
		}
		spec.IncludeWord(&r.Ignored, key)
		return nil
	})
	return err
}

// Abandon lets the service start without a machine's data, or one path, volume or image.
func (s *Service) Abandon(ctx context.Context, what string) error {
	var machines []spec.Machine
	owner, err := s.owner(ctx)
	if err := errors.Join(err, spec.HostingMachinesMethod.Query(ctx, s.call, &machines)); err != nil {
		return err
	}
	_, err = s.update(ctx, func(r *spec.DataRecord) error {
		_, isImage := r.Images[what]
		hasKey := func(i spec.DataItem) bool { return i.Key() == what }
		m, isMachine := awaited(r, machines, what)
		switch {
		case isMachine && m.ID == owner.Node && !owner.Silent:
			return refuse("the service runs on %s, with those data. To keep them: %s", m.Name, s.step("--move-in"))
		case isMachine:
			r.Local = slices.DeleteFunc(r.Local, func(i spec.DataItem) bool { return i.On.ID == m.ID })
			r.Move = r.Move && r.Last.ID != m.ID
			spec.IncludeWord(&r.Enrolled, m.ID)
		case slices.ContainsFunc(r.Local, hasKey):
			r.Local = slices.DeleteFunc(r.Local, hasKey)
		case slices.Contains(r.Moved, what) && !s.holds(what):
			r.Moved = slices.DeleteFunc(r.Moved, func(key string) bool { return key == what })
		case isImage:
			delete(r.Images, what)
		default:
			return refuse("the service waits for no machine, path, volume or image %q; see: %s", what, s.step())
		}
		return nil
	})
	return err
}

// awaited finds a machine that may keep the service from starting. Those with data come first: a
// replacement may have their name.
func awaited(r *spec.DataRecord, members []spec.Machine, name string) (spec.DataMachine, bool) {
	var all []spec.DataMachine
	for _, item := range r.Local {
		all = append(all, item.On)
	}
	all = append(all, r.Last)
	for _, m := range members {
		if r.Last.ID == "" {
			all = append(all, spec.DataMachine{ID: m.ID, Name: m.Name})
		}
	}
	for _, m := range all {
		if m.ID != "" && m.Name == name {
			return m, true
		}
	}
	return spec.DataMachine{}, false
}

// MoveIn has the local data and some more paths moved, and waits until the service answers again.
// Copies move nothing, so leaveCopies must then start a release without them.
func (s *Service) MoveIn(ctx context.Context, paths []string, leaveCopies func() error) error {
	if s.Release.InCopies() && s.line() == nil {
		return refuse("copies keep no data on a machine's disk. To share a directory among them, deploy with --data")
	}
	reports, err := s.Reports(ctx)
	if err != nil {
		return err
	}
	owner, err := s.owner(ctx)
	if err != nil {
		return err
	}
	for m, r := range reports {
		if r.IsOutdated() {
			return refuse("the runner on %s is from before the upgrade, and would start without the moved data. Restart it first; see: honeyant service ls", m.Name)
		}
	}
	r, err := s.update(ctx, func(r *spec.DataRecord) error {
		if owner.Node != "" && !slices.Contains(r.Enrolled, owner.Node) {
			r.Last = spec.DataMachine{ID: owner.Node, Name: owner.Name}
		}
		if s.Release.InCopies() && len(r.InLayers()) == 0 {
			return refuse("its containers have no data outside their volumes. To keep a directory, name it in the Dockerfile with VOLUME")
		}
		return s.request(r, paths, reports)
	})
	if err == nil && r.Move && s.Release.InCopies() {
		err = leaveCopies()
	}
	if err != nil {
		return err
	}
	s.Say("Waiting until the data are in the colony, and the service runs.")
	return s.awaitMove(ctx)
}

func (s *Service) request(r *spec.DataRecord, paths []string, reports map[spec.DataMachine]spec.ServiceReport) error {
	move := len(paths) == 0
	r.Failure = ""
	for _, path := range paths {
		if !filepath.IsAbs(path) && !slices.Contains(r.Ignored, path) && r.Find(r.Last, path) == nil {
			return refuse("%q is neither an absolute path nor a volume on a local disk; see: %s", path, s.step())
		}
		r.Ignored = slices.DeleteFunc(r.Ignored, func(key string) bool { return spec.KeyWithin(key, path) || spec.KeyWithin(path, key) })
		known := r.Find(r.Last, path)
		switch {
		case known != nil && known.Key() == path, !filepath.IsAbs(path): // the next start finds a volume
		case s.holds(path):
			spec.IncludeWord(&r.Moved, path)
			continue
		case spec.KeyWithin(path, r.Moved...):
			continue
		case s.line() != nil: // it finds the binds too, and nothing else would be used
		case known != nil:
			return refuse("%s is a part of %s. To leave the rest behind, run first: %s", path, known.Path, s.step("--abandon", known.Path))
		default: // not Add: those within it must stay if it cannot be moved
			r.Local = slices.Insert(r.Local, 0, spec.DataItem{On: r.Last, Path: path, Asked: true})
		}
		move = true
	}
	if !move {
		return nil
	}
	for m, report := range reports {
		if m.ID == r.Last.ID && len(report.Lacks) == 0 {
			r.Move = true
			return nil
		}
	}
	return refuse("only the machine that has run the service can move its data, and that cannot run it now; see: honeyant service ls")
}

func (s *Service) awaitMove(ctx context.Context) error {
	for busy := time.Now(); time.Since(busy) < idleDeadline; {
		if wait.For(ctx, time.Second) != nil {
			return errors.New("interrupted; the move goes on")
		}
		r, err := s.Load(ctx)
		if err != nil {
			continue
		}
		if !r.Move && r.Failure != "" {
			return errors.New(r.Failure)
		}
		reports, _ := s.Reports(ctx) // they are asked again
		for _, report := range reports {
			if !r.Move && report.Answers {
				return nil
			}
			if report.Preparing {
				busy = time.Now()
			}
		}
	}
	return fmt.Errorf("the service has not started again within %s; see: honeyant service ls", idleDeadline)
}
