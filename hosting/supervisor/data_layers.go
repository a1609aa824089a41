// This file tracks what containers write outside their volumes, and keeps them until a person has
// that moved into volumes. In a disposable project, only databases count. A container whose layer
// was copied never runs again, so the copy has its last write.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
)

const (
	// After each scan of the layers, wait layerThrift times as long as it took, unless their stamp
	// changes. For a scan, the engine compares all files of the image.
	layerThrift        = 200
	shortestLayerPause = 30 * time.Second
	longestLayerPause  = 10 * time.Minute
	// rescueDeadline bounds the copy of the layers.
	rescueDeadline = time.Hour
)

// Protect returns a project that keeps its containers while they have data.
func (k *DataWatch) Protect(p compose.Project) compose.Project { return k.protect(p, k.record.Load()) }

func (s *Service) protect(p compose.Project, r *spec.DataRecord) compose.Project {
	p.Keeps = s.line() != nil || slices.ContainsFunc(r.On(s.Self), spec.DataItem.InLayer) // a change may be taken back
	p.Ignored = r.Ignored
	return p
}

func (s *Service) layerItems(ctx context.Context, r *spec.DataRecord) (items []spec.DataItem, _ error) {
	layers, err := s.protect(s.project(), r).Layers(ctx)
	for _, l := range layers {
		for _, path := range l.Paths() {
			items = append(items, spec.DataItem{On: s.Self, Path: path, Container: l.Container.Service(), Fixed: slices.Contains(l.Files, path)})
		}
	}
	return items, err
}

// replaceLayers puts items in the place of those in this machine's containers.
func (s *Service) replaceLayers(r *spec.DataRecord, items []spec.DataItem) {
	r.Local = slices.DeleteFunc(r.Local, func(i spec.DataItem) bool {
		return i.InLayer() && i.On.ID == s.Self.ID && !slices.Contains(items, i)
	})
	for _, item := range items {
		r.Add(item)
	}
	if len(items) > 0 && s.Release.InCopies() && !r.Move { // only that machine reports and moves them
		r.Last = s.Self
	}
}

// layerWatch is what one look at the layers leaves for the next.
type layerWatch struct {
	due     time.Time
	stamp   string
	ignored []string
}

func (r *run) watchLayers(ctx context.Context, w *layerWatch) {
	k := r.data
	record, stamp := k.record.Load(), w.stamp
	isBound := slices.ContainsFunc(record.On(k.Self), spec.DataItem.InLayer)
	if !isBound && !record.Disposable() { // else it would change all the time, and tell nothing
		stamp = k.Protect(k.project()).Stamp(ctx)
	}
	began := time.Now()
	if began.Before(w.due) && stamp == w.stamp && slices.Equal(w.ignored, record.Ignored) {
		return
	}
	err := errors.Join(removeRetired(ctx, &k.Service, record), k.noteLayers(ctx))
	r.learn(func(f *facts) { f.unseen = err })
	pause := min(layerThrift*time.Since(began), longestLayerPause)
	switch {
	case err != nil:
		pause = shortestLayerPause
	case isBound || !record.Disposable():
		pause = max(pause, shortestLayerPause)
	}
	*w = layerWatch{time.Now().Add(pause), stamp, record.Ignored}
}

func (k *DataWatch) noteLayers(ctx context.Context) error {
	if k.line() == nil {
		return nil
	}
	record := k.record.Load()
	items, err := k.layerItems(ctx, record)
	if err != nil || len(items) == 0 && !slices.ContainsFunc(record.On(k.Self), spec.DataItem.InLayer) {
		return err
	}
	return k.edit(ctx, func(r *spec.DataRecord) {
		if r.Disposable() == record.Disposable() { // else the look has counted other files
			k.replaceLayers(r, items)
		}
	})
}

// rescue is the first step of a move. It copies the layers' data to the local disk, as volumes, and
// removes the containers. If the copy fails, it calls the move off.
func (s *Service) rescue(ctx context.Context, r *spec.DataRecord) (*spec.DataRecord, error) {
	p := s.protect(s.project(), r)
	containers, failure := p.Containers(ctx)
	for _, c := range containers {
		if c.State == "running" {
			failure = errors.Join(failure, c.Do(ctx, "pause"))
			defer c.Do(context.WithoutCancel(ctx), "unpause") // if it is still there
		}
	}
	var items []spec.DataItem
	if failure == nil {
		items, failure = copyLayers(ctx, s, p)
	}
	r, err := s.change(context.WithoutCancel(ctx), func(r *spec.DataRecord) {
		if failure != nil {
			r.Move, r.Failure = false, "nothing was moved: "+failure.Error()
			return
		}
		s.replaceLayers(r, items)
	})
	if err != nil || len(items) == 0 {
		return r, err
	}
	return r, p.Remove()
}

func copyLayers(ctx context.Context, s *Service, p compose.Project) (items []spec.DataItem, _ error) {
	ctx, cancel := context.WithTimeout(ctx, rescueDeadline)
	defer cancel()
	layers, err := p.Layers(ctx)
	if err != nil || len(layers) == 0 {
		return nil, err
	}
	into, err := os.MkdirTemp(s.NodeDir, "container-")
	if err != nil {
		return nil, err
	}
	for _, l := range layers {
		for _, dir := range l.Paths() {
			item, err := copyOut(ctx, s, p, l.Container, dir, into)
			if err != nil {
				return nil, errors.Join(err, os.RemoveAll(into))
			}
			items = append(items, item)
		}
	}
	if err := errors.Join(fsutil.SyncTree(into), fsutil.Sync(os.Open(s.NodeDir))); err != nil {
		return nil, errors.Join(err, os.RemoveAll(into))
	}
	return items, nil
}

func copyOut(ctx context.Context, s *Service, p compose.Project, c compose.Container, dir, into string) (spec.DataItem, error) {
	unfit := fmt.Errorf("%s of the container %s cannot become a volume. Let it write to one. Or, if these are no data: %s", dir, c.Service(), s.step("--ignore", dir))
	key := compose.Anonymous(c.Service(), dir)
	parent := filepath.Join(into, key)
	item := spec.DataItem{On: s.Self, Path: filepath.Join(parent, filepath.Base(dir)), Volume: key}
	if exists(parent) || spec.IsStandardDir(dir) && dir != "/root" { // replicas, or the system
		return item, unfit
	}
	if err := os.Mkdir(parent, 0o700); err != nil {
		return item, err
	}
	if err := c.Export(ctx, dir, parent); err != nil {
		return item, err
	}
	if info, err := os.Lstat(item.Path); err != nil || !info.IsDir() {
		return item, unfit
	}
	hidden, err := p.Hidden(ctx, c, dir, item.Path)
	giveUp := s.step("--disposable")
	if p.Disposable() {
		giveUp = s.step("--ignore", c.Service()+":"+dir)
	}
	if hidden != "" {
		err = fmt.Errorf("a volume at %s of the container %s would hide files of each later image, such as %s. "+
			"Let the container write to a directory of its own. Or, if it may lose what it has written: %s", dir, c.Service(), hidden, giveUp)
	}
	return item, err
}

// SetDisposable says whether the containers may lose what they write outside their volumes.
func (s *Service) SetDisposable(ctx context.Context, disposable bool) error {
	if s.line() == nil {
		return refuse("--disposable is for containers, and the command of this service is not `docker compose up`")
	}
	_, err := s.change(ctx, func(r *spec.DataRecord) { r.SetDisposable(disposable) })
	return err
}
