// This file copies a container's data aside when it must be replaced, as in a rollback or after an
// edit of a service's Compose file. The copy is synced before the machine records the project's new
// form.

package supervisor

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	nodeconfig "github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// projectsDir is in the node's directory. It has the form with which each project last started.
const projectsDir = "projects"

// formOf sums up what makes Compose replace a container.
func (l *launch) formOf(config *compose.Config, images chosenImages) []byte {
	sum := sha256.New()
	fmt.Fprintln(sum, l.Release.Number, l.Command, config.Sum)
	for _, key := range slices.Sorted(maps.Keys(images.pins)) {
		fmt.Fprintln(sum, key, images.pins[key].Sum)
	}
	return fmt.Appendf(nil, "%x\n", sum.Sum(nil))
}

// mayRenew reports whether Compose itself may pull or build an image, after the launch.
func (l *launch) mayRenew(config *compose.Config) bool {
	renews := func(s *compose.Service) bool { return s.Renews }
	return !l.isApp() && slices.ContainsFunc(slices.Collect(maps.Values(config.Services)), renews)
}

// setAside copies the layers' data, unless the project is sure to start as it did last time.
func (l *launch) setAside(ctx context.Context, root *os.Root, r *spec.DataRecord, form []byte, mayRenew bool) error {
	if err := removeRetired(ctx, &l.Service, r); err != nil {
		return err
	}
	note := filepath.Join(l.NodeDir, projectsDir, spec.Service{Path: l.Path}.Unit())
	last, _ := os.ReadFile(note) // then it counts as changed
	if bytes.Equal(last, form) && !mayRenew {
		return nil
	}
	if err := keepLayersOf(ctx, &l.Service, root, l.protect(ownProject(&l.Service), r)); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(note), 0o700); err != nil {
		return err
	}
	return nodeconfig.WriteFile(note, form, 0o600)
}

func keepLayersOf(ctx context.Context, s *Service, root *os.Root, p compose.Project) error {
	ctx, cancel := context.WithTimeout(ctx, rescueDeadline)
	defer cancel()
	layers, err := p.Layers(ctx)
	if err != nil || len(layers) == 0 {
		return err
	}
	return keepLayers(ctx, s, root, layers)
}

// keepLayers falls back to the machine's disk, so that a full colony stops no way back.
func keepLayers(ctx context.Context, s *Service, root *os.Root, layers []compose.Layer) error {
	const said = "its containers may be replaced, so a copy of their data outside the volumes is in "
	mark := markOf(layers)
	dir := replacedDir + "/containers-" + time.Now().UTC().Format("20060102-150405.000") + mark
	failure := exportToColony(ctx, root, dir, layers)
	if failure == nil {
		s.Say(said + filepath.Join(s.Dir, dir))
		dropEarlierCopies(root, dir, mark)
		return nil
	}
	into, err := os.MkdirTemp(s.NodeDir, "replaced-"+filepath.Base(s.Path)+"-*"+mark)
	if err != nil {
		return errors.Join(failure, err)
	}
	if err := exportLayers(ctx, layers, into); err != nil {
		return errors.Join(failure, err, os.RemoveAll(into))
	}
	s.Say(fmt.Sprintf("%s%s on %s. The colony has not taken it: %v", said, into, s.Self.Name, failure))
	if err := fsutil.Sync(os.Open(s.NodeDir)); err != nil {
		return err
	}
	if disk, err := os.OpenRoot(s.NodeDir); err == nil { // else they stay
		defer disk.Close()
		dropEarlierCopies(disk, filepath.Base(into), mark)
	}
	return nil
}

// markOf ends the name of a copy. It is the same for the same paths of the same containers.
func markOf(layers []compose.Layer) string {
	var parts []string
	for _, l := range layers {
		parts = append(parts, fmt.Sprintf("%s%q", l.Container.ID, l.Paths()))
	}
	slices.Sort(parts)
	return fmt.Sprintf("-%.8x", sha256.Sum256(fmt.Append(nil, parts)))
}

// dropEarlierCopies keeps a crash loop from filling the disks. Their containers were not replaced
// after all, so the newest copy, which is synced, has those data too.
func dropEarlierCopies(root *os.Root, newest, mark string) {
	all, _ := fs.Glob(root.FS(), filepath.Join(filepath.Dir(newest), "*"+mark)) // the pattern is valid
	for _, dir := range all {
		if dir != newest {
			_ = root.RemoveAll(dir) // the next start tries again
		}
	}
}

// exportToColony goes by a descriptor, since a container may have left links in the directory.
func exportToColony(ctx context.Context, root *os.Root, dir string, layers []compose.Layer) error {
	if err := makePrivate(root, replacedDir); err != nil {
		return err
	}
	if err := root.Mkdir(dir, 0o700); err != nil {
		return err
	}
	into, err := root.Open(dir)
	if err != nil {
		return err
	}
	defer into.Close()
	if err := exportLayers(ctx, layers, proc.Of(os.Getpid()).FD(int(into.Fd()))+"/."); err != nil {
		return errors.Join(err, root.RemoveAll(dir))
	}
	return fsutil.Sync(root.Open(replacedDir))
}

func exportLayers(ctx context.Context, layers []compose.Layer, into string) error {
	for _, l := range layers {
		own, err := os.MkdirTemp(into, l.Container.Service()+"-") // replicas have the same paths
		if err != nil {
			return err
		}
		if err := l.Export(ctx, own); err != nil {
			return err
		}
	}
	return fsutil.SyncTree(into)
}
