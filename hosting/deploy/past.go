// This file takes the snapshots that a rollback needs, and prunes old ones with their releases. It
// deletes nothing after a failure, and never the previous release. Only a deploy deletes an earlier
// deploy's way back.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	keptReleases = 10

	// The pause between two questions grows from firstAsk to askPace.
	firstAsk = 10 * time.Millisecond
	askPace  = 200 * time.Millisecond
	// turnDeadline is how long a restore waits for others. The colony makes one at a time.
	turnDeadline = 10 * time.Minute
	// turnPace is far above askPace, so that the other one sees its result.
	turnPace = 2 * time.Second
	// maxLost is how many restores may begin whose result the leader no longer knows.
	maxLost = 10
)

var errIncomplete = errors.New("cannot be restored whole; see: honeyant fsck")

// snapshot saves the data from before a release. A first release has none. The deploy must not go
// on after an error: the leader could still make that snapshot, with data from after the release.
func (a *Application) snapshot(ctx context.Context, r *spec.ReleaseRecord) error {
	if r.Previous == 0 {
		return nil
	}
	a.Say("Taking a snapshot of its data...")
	return a.saveData(ctx, r.Number)
}

func (a *Application) saveData(ctx context.Context, number int) error {
	// A file that no row names does less harm than a row without its file. So the rows come first.
	if db := a.App.Database; db != nil {
		if err := a.snapshotDatabase(ctx, db, spec.DatabaseSnapshot(a.App.Name, number)); err != nil {
			return err
		}
	}
	return a.takeSnapshot(ctx, a.Dir(), spec.FilesSnapshot(a.App.Name, number))
}

func (c *Colony) takeSnapshot(ctx context.Context, dir, name string) error {
	err := snapshot.CreateMethod.Call(ctx, c.Call, snapshot.Request{Path: dir, Name: name}, nil)
	if err != nil && !errors.Is(err, honeyant.Exist) { // a number is used once, so the step is repeated
		return err
	}
	return await(ctx, func() (bool, error) {
		s, err := c.findSnapshot(ctx, name)
		switch {
		case err != nil:
			return false, err
		case s == nil:
			return false, fmt.Errorf("the snapshot %s was not made, so nothing was changed; try again", name)
		case s.State == snapshot.Failed:
			return false, fmt.Errorf("the snapshot %s has failed, so nothing was changed: %s", name, s.Error)
		}
		return s.State == snapshot.Ready, nil
	})
}

// findSnapshot returns nil if there is none of that name.
func (c *Colony) findSnapshot(ctx context.Context, name string) (*snapshot.Snapshot, error) {
	all, err := c.listSnapshots(ctx)
	return snapshotNamed(all, name), err
}

func (c *Colony) listSnapshots(ctx context.Context) (all []snapshot.Snapshot, _ error) {
	err := snapshot.LsMethod.Query(ctx, controller.Patient(c.Call), &all)
	return all, err
}

func snapshotNamed(all []snapshot.Snapshot, name string) *snapshot.Snapshot {
	i := slices.IndexFunc(all, func(s snapshot.Snapshot) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return &all[i]
}

// await has no deadline while the leader answers, like the work that it follows.
func await(ctx context.Context, ask func() (done bool, _ error)) error {
	for began := time.Now(); ; {
		done, err := ask()
		if done || err != nil {
			return err
		}
		if err := wait.For(ctx, min(firstAsk+time.Since(began)/20, askPace)); err != nil {
			return err
		}
	}
}

// RestoreSnapshot waits for other restores, and begins again after a change of leader. It fails if
// a file is missing. The paths are this machine's.
func RestoreSnapshot(ctx context.Context, call controller.Call, w snapshot.Wanted) error {
	_, _, err := restoreSnapshot(ctx, call, w)
	return err
}

// restoreSnapshot also returns the last try, and the number of those whose result is lost.
func restoreSnapshot(ctx context.Context, call controller.Call, w snapshot.Wanted) (_ snapshot.Restored, lost int, _ error) {
	w.Path, w.To = parse.EscapePath(w.Path), parse.EscapePath(w.To)
	for waited := time.Duration(0); ; waited += turnPace { // its own restores take any time
		var r snapshot.Restored
		again, err := tryRestore(ctx, call, w, &r)
		if errors.Is(err, honeyant.NotExist) {
			lost++
		}
		if !again || waited >= turnDeadline || lost == maxLost {
			return r, lost, err
		}
		if err := wait.For(ctx, turnPace); err != nil {
			return r, lost, err
		}
	}
}

func tryRestore(ctx context.Context, call controller.Call, w snapshot.Wanted, r *snapshot.Restored) (again bool, _ error) {
	var begun snapshot.RestoreReply
	if err := snapshot.RestoreMethod.Call(ctx, call, w, &begun); err != nil {
		return errors.Is(err, honeyant.Conflict), err
	}
	*r = begun.Restored
	err := await(ctx, func() (bool, error) {
		err := snapshot.RestoredMethod.Call(ctx, call, snapshot.RestoredRequest{ID: r.ID}, r)
		return r.Done || r.Error != "", err
	})
	switch {
	case err != nil: // a leader knows only its own last restore
		return errors.Is(err, honeyant.NotExist), err
	case r.Error != "":
		return false, honeyant.E("", r.Kind, "", errors.New(r.Error))
	case r.Missing > 0:
		return false, fmt.Errorf("%s %w", countFiles(int(r.Missing)), errIncomplete)
	}
	return false, nil
}

func (a *Application) prune(ctx context.Context, live *spec.ReleaseRecord) error {
	releases, err := a.Releases(ctx)
	if err != nil {
		return err
	}
	lineage := spec.LineageOf(live.Number, releases)
	var kept []spec.ReleaseRecord
	for _, r := range releases {
		if r.IsDeploy() && !live.IsDeploy() {
			kept = append(kept, r)
			continue
		}
		if r.SnapshotsExpired(live, lineage) {
			if err := a.removeSnapshots(ctx, &r); err != nil {
				return err
			}
		}
		isRecent := r.Number > live.Number-keptReleases || r.Number >= live.Previous || lineage.HasAmongLast(keptReleases, r.Number)
		if isRecent || !live.IsDeploy() && precedesDeploy(releases, r.Number) {
			kept = append(kept, r)
		} else if err := a.registry().Put(ctx, spec.ReleaseKey(r.App, r.Number), nil); err != nil {
			return err
		}
	}
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	needed, err := neededFiles(tree.Store, kept)
	if err != nil {
		return err
	}
	if err := (sealer{a}).pruneDotEnvs(ctx, tree.Store, kept, live.Files, needed); err != nil {
		return err
	}
	return tree.Store.Prune(needed)
}

func precedesDeploy(releases []spec.ReleaseRecord, number int) bool {
	return slices.ContainsFunc(releases, func(r spec.ReleaseRecord) bool { return r.Previous == number && r.IsDeploy() })
}

func (a *Application) removeSnapshots(ctx context.Context, r *spec.ReleaseRecord) error {
	for _, name := range []string{spec.FilesSnapshot(r.App, r.Number), spec.DatabaseSnapshot(r.App, r.Number)} {
		if spec.RestoreReads(ctx, a.registry(), name) {
			return fmt.Errorf("a rollback still needs the snapshot %s", name)
		}
		if err := a.removeSnapshot(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (c *Colony) removeSnapshot(ctx context.Context, name string) error {
	s, err := c.findSnapshot(ctx, name)
	if s == nil {
		return err
	}
	return snapshot.RmMethod.Call(ctx, c.Call, snapshot.Request{Name: name}, nil)
}
