// This file has what differs for a container that runs in copies. No machine owns the directory, so
// they take turns at changing it. The machine that has built an image stores it for the others.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/wait"
)

// turnPace is the time between two tries for a turn, and between two looks for a stored image.
const turnPace = 250 * time.Millisecond

// These are the tasks at which the machines take turns.
const building, storing, givingVolumes = "build", "images", "volumes"

// ownProject is project without the containers of another release's copy.
func ownProject(s *Service) compose.Project { return s.project().OfCopy(s.Release) }

// keptPort fails without an engine only if a container has data, which another port would replace.
func keptPort(ctx context.Context, s *Service) (int, error) {
	port, unasked := ownProject(s).KeptPort(ctx)
	if unasked == nil {
		return port, nil
	}
	r, err := s.Load(ctx)
	if err == nil && len(r.InLayers()) > 0 {
		err = fmt.Errorf("its container has data, and Docker does not answer: %w", unasked)
	}
	return 0, err
}

// inTurn does a task while no other copy does. A machine that dies loses its turn.
func inTurn(ctx context.Context, s *Service, task string, do func() error) error {
	if !s.Release.InCopies() {
		return do()
	}
	top, err := OpenDirectory(filepath.Join(s.Dir, topDir), true)
	if err != nil {
		return err
	}
	defer top.Close()
	patience, cancel := context.WithTimeout(ctx, imageDeadline)
	defer cancel()
	unlock, err := fsutil.PollLock(patience, filepath.Join(top.Name(), task), turnPace)
	if err != nil {
		return fmt.Errorf("cannot wait for the other copies: %w", err)
	}
	defer unlock()
	return do()
}

// forgetCopy removes the files that no later release would replace. Some have secrets.
func forgetCopy(s *Service) {
	if !s.Release.InCopies() || s.line() == nil {
		return
	}
	for _, ending := range []string{".yaml", ".env", ".json"} {
		_ = os.Remove(s.runFile(ending)) // it may not have been written
	}
}

// checkMovedOut fails the release that was to take a copy's data into a volume, if that has failed.
// The copy then goes on with its container.
func checkMovedOut(s *Service, r *spec.DataRecord) error {
	if r.Failure != "" && r.Started.InCopies() && !s.Release.InCopies() && len(r.InLayers()) > 0 {
		return errors.New(r.Failure)
	}
	return nil
}

// bars is DataRecord.Bars. Any copy may go on with the data in its own container.
func bars(s *Service, r *spec.DataRecord) (spec.DataMachine, bool) {
	if !s.Release.InCopies() || r.Move {
		return r.Bars(s.Self)
	}
	other, found := r.Other(s.Self)
	return other, found && len(r.On(s.Self)) == 0
}

// becomeLast makes this the machine that builds a lost image again. A copy leaves that to one with
// a later release's image or with data in its container.
func becomeLast(s *Service, r *spec.DataRecord, of spec.Release) {
	isLater := func(u spec.ImageUse) bool { return u.Number > of.Number }
	if !s.Release.InCopies() || !slices.ContainsFunc(r.Uses, isLater) && len(r.Local) == 0 {
		r.Last = s.Self
	}
}

// buildOnce is for a release whose image no machine has prepared. The first copy builds it.
func (w *workshop) buildOnce(ctx context.Context, config *compose.Config) error {
	isBuilt := func() bool { return w.record.BuiltFor(w.release, config.Arguments) != nil }
	if !w.release.InCopies() || isBuilt() {
		return nil
	}
	return inTurn(ctx, w.Service, building, func() (err error) {
		w.record, err = w.Load(ctx)
		if err != nil || isBuilt() {
			return err
		}
		if err := w.pin(ctx, config); err != nil {
			return err
		}
		w.record, err = w.change(ctx, w.noteBuilt)
		return err
	})
}

// awaitStored is fetch for a copy, which may start before the builder has stored the image.
func awaitStored(ctx context.Context, s *Service, key string, pin spec.PinnedImage) error {
	ctx, cancel := context.WithTimeout(ctx, imageDeadline)
	defer cancel()
	for {
		failure := s.fetch(ctx, key, pin)
		if !s.Release.InCopies() || !errors.Is(failure, errNotSaved) || wait.For(ctx, turnPace) != nil {
			return failure
		}
		r, err := s.Load(ctx)
		if err != nil {
			return err
		}
		pin = r.Images[key]
	}
}

// answeringCopies returns the IDs of the machines with such a copy.
func answeringCopies(ctx context.Context, s *Service) (nodes []string, _ error) {
	var all []api.ServiceStatus
	err := api.ServiceListMethod.Query(ctx, s.call, &all)
	for _, status := range all {
		if status.Path != s.Path || status.Copies == nil {
			continue
		}
		for _, one := range status.Copies.All {
			if one.Answers() {
				nodes = append(nodes, one.Node)
			}
		}
	}
	return nodes, err
}

// removeRetired removes the containers that other releases have left. A guard has kept them for
// their data, or a power cut has ended them. Those data are copied aside first.
func removeRetired(ctx context.Context, s *Service, r *spec.DataRecord) error {
	if !s.isApp() {
		return nil
	}
	retired, err := s.protect(s.project(), r).Retired(ctx, s.Release)
	for _, p := range retired {
		err = errors.Join(err, retire(ctx, s, p))
	}
	return err
}

func retire(ctx context.Context, s *Service, p compose.Project) error {
	root, err := os.OpenRoot(s.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := keepLayersOf(ctx, s, root, p); err != nil {
		return err
	}
	return p.Remove()
}

// checkShared refuses an image whose volumes several copies could not share.
func (w *workshop) checkShared(ctx context.Context) error {
	if w.lone == nil || !w.release.InCopies() {
		return nil
	}
	image, err := w.loneImage(ctx)
	if image == nil {
		return err
	}
	for _, target := range declaredBy(image) {
		if base := w.lone.BaseImage(); compose.IsServerImage(base) {
			return fmt.Errorf("it cannot run in copies, because %s keeps a database in the volume %s. Deploy it with --copies off", base, target)
		}
		if err := w.checkNewVolume(ctx, image, target); err != nil {
			return err
		}
	}
	return nil
}

// checkNewVolume looks at the files with which a volume would begin.
func (w *workshop) checkNewVolume(ctx context.Context, image *compose.Image, target string) error {
	if w.holds(loneKey(target)) {
		return nil
	}
	root, err := os.OpenRoot(w.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	covered, err := loneVolumes{w.Service}.coveredBy(root, target)
	if covered != "" && w.record.Started.InCopies() {
		return fmt.Errorf("the new volume %s would take files away from the running copies. Deploy it once with --copies off", target)
	}
	database, unread := image.DatabaseIn(ctx, target)
	if database != "" {
		return fmt.Errorf("it cannot run in copies, because the image has the database %s in a volume. Deploy it with --copies off", database)
	}
	return errors.Join(err, unread)
}
