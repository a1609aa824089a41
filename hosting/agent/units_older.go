// A runner outlives the upgrade of its daemon. One of 0.6.0 watches no writes, would start without
// the moved data, and at its end removes the containers, which alone know their anonymous volumes.
// For a recipe, it makes no trial and checks no settings.
//
// Invariant: such a runner of a command never counts. It is restarted only while it stands by.

package agent

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/shell"
)

// olderDeadline bounds what a round does about such runners.
const olderDeadline = 10 * time.Second

// searchPace is the time between searches of a home.
const searchPace = time.Minute

// mindOlder amends the reports of those runners.
func (k *Units) mindOlder(ctx context.Context, all []definition, mount string, reports []spec.ServiceReport) {
	ctx, cancel := context.WithTimeout(ctx, olderDeadline)
	defer cancel()
	for i := range reports {
		r := &reports[i]
		if k.Daemon == nil || r.Watches || len(r.Lacks) > 0 {
			continue
		}
		for _, d := range all {
			if d.Path == r.Path {
				k.mindOne(ctx, &d, mount+d.Path, r)
			}
		}
	}
}

func (k *Units) mindOne(ctx context.Context, s *definition, dir string, r *spec.ServiceReport) {
	var owner api.Ownership
	err := api.OwnerGetMethod.Call(ctx, k.Daemon, api.OwnerRequest{Path: s.Path, InVolume: true}, &owner)
	switch {
	case s.Recipe != "":
	case owner.Mine || r.Answers:
		r.LocalData = []spec.Problem{{Text: "it has run since before the upgrade, so its data on the local disk are not known", Do: spec.MoveDataStep(dir)}}
	default:
		r.Doubts = []spec.Problem{{Text: "its runner is from before the upgrade", Do: "Restart that there: honeyant service run " + shell.Word(dir)}}
	}
	switch {
	case err != nil, owner.Mine && s.Recipe != "":
	case owner.Mine:
		err = k.noteData(ctx, s, dir, spec.DataMachine{ID: owner.Node, Name: owner.Name})
	case k.systemd != nil && !k.renewed[s.Path]:
		_, err = k.systemd.Systemctl(ctx, "try-restart", "--no-block", "--job-mode=fail", s.Unit()+".service")
		k.renewed[s.Path] = err == nil
	}
	if err != nil {
		k.log.Debug("cannot look after an older runner", "service", s.Path, "error", err)
	}
}

// noteData records what a later runner could no longer find out.
func (k *Units) noteData(ctx context.Context, s *definition, dir string, self spec.DataMachine) (err error) {
	var items []spec.DataItem
	switch {
	case compose.Parse(dir, s.Command) != nil:
		items, err = anonymousVolumes(ctx, compose.Of(dir, s.Command), self)
	case s.UID == 0 || time.Since(k.searched[s.Path]) < searchPace:
		return nil
	default:
		k.searched[s.Path] = time.Now()
		u, unknown := user.LookupId(fmt.Sprint(s.UID))
		if unknown == nil && !spec.IsSharedDir(u.HomeDir, dir) && !spec.KeyWithin(u.HomeDir, k.mount()) {
			items = savedAtHome(os.DirFS(u.HomeDir), u.HomeDir, s.stored, self)
		}
	}
	if err != nil {
		return err
	}
	_, err = spec.UpdateData(ctx, registry.Client{Call: k.Daemon}, s.Path, func(r *spec.DataRecord) error {
		r.Last = self
		for _, item := range items {
			if !spec.KeyWithin(item.Key(), r.Moved...) {
				r.Add(item)
			}
		}
		return nil
	})
	return err
}

func anonymousVolumes(ctx context.Context, p compose.Project, self spec.DataMachine) (items []spec.DataItem, _ error) {
	stores, err := p.Stores(ctx)
	for _, store := range stores {
		if _, _, anonymous := compose.CutAnonymous(store.Volume); anonymous {
			items = append(items, spec.DataItem{On: self, Path: store.Path, Volume: store.Volume, Name: store.Name})
		}
	}
	return items, err
}

// savedAtHome finds what was written in a home since the service was stored. The program may not
// write there again for months.
func savedAtHome(files fs.FS, home string, since time.Time, self spec.DataMachine) []spec.DataItem {
	var found spec.DataRecord
	began := time.Now()
	_ = fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error { // it returns no error
		file := path.Join(home, name)
		switch {
		case time.Since(began) > olderDeadline/2:
			return fs.SkipAll
		case err != nil, spec.IsScratchPlace(file), found.Find(self, file) != nil:
			return fs.SkipDir
		}
		if info, err := e.Info(); err == nil && !spec.IsScratchFile(file, info.Mode(), info.Size()) && info.ModTime().After(since) {
			found.Add(spec.DataItemOf(self, file))
		}
		return nil
	})
	return found.Local
}
