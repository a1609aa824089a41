// This file builds an application's images from a local copy of the release, without its data. An
// image is built once for its files and arguments unless it is lost, and pulled once for a name.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
)

// workshop gets the images of one release.
type workshop struct {
	*Service
	release spec.Release
	record  *spec.DataRecord

	line   *compose.Line // nil until the copy is needed
	config *compose.Config
	lone   *compose.AppLine  // only with a Dockerfile
	output func(line string) // gets that of a build, if it is not for the log

	use     spec.ImageUse
	pins    map[string]spec.PinnedImage
	lineage spec.Lineage
}

func newWorkshop(s *Service, named spec.Release, r *spec.DataRecord) *workshop {
	use := spec.ImageUse{Number: named.Number, Files: named.Files, Images: map[string]string{}}
	return &workshop{Service: s, release: named, record: r, use: use, pins: map[string]spec.PinnedImage{}}
}

func (w *workshop) copyDir() string {
	return filepath.Join(w.NodeDir, "builds", w.release.App+copySuffix(w.Service))
}

func (w *workshop) close() {
	_ = os.RemoveAll(w.copyDir()) // else the next one does
	_ = os.Remove(w.runFile(".build.yaml"))
	_ = os.Remove(w.runFile(".build.env"))
}

// open makes the copy, unless it is there.
func (w *workshop) open(ctx context.Context) error {
	if w.line != nil {
		return nil
	}
	app, err := loadApp(ctx, w.Service, w.release)
	if err != nil {
		return err
	}
	if err := w.copyRelease(ctx); err != nil {
		return fmt.Errorf("cannot copy release %d to %s: %w", w.release.Number, w.copyDir(), err)
	}
	if err := w.read(ctx, app); err != nil {
		return fmt.Errorf("cannot read the Compose project: %w", err)
	}
	return os.RemoveAll(filepath.Join(w.copyDir(), source.EnvFile))
}

func (w *workshop) read(ctx context.Context, app compose.App) error {
	p, err := readDirectory(ctx, w.copyDir(), app, true)
	if err != nil {
		return err
	}
	w.config = p.config
	if app.Dockerfile {
		w.lone = p.line
	}
	w.line, err = p.line.From(w.copyDir(), w.runFile(".build"), p.text)
	return err
}

func (w *workshop) copyRelease(ctx context.Context) error {
	tree, err := openTree(ctx, w.Service, 0)
	if err != nil {
		return err
	}
	defer tree.Close()
	files, err := tree.Store.Manifest(w.release.Files)
	if err != nil {
		return err
	}
	dir := w.copyDir()
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Dir(dir), 0o700), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	to, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer to.Close()
	for _, e := range files.Entries {
		if err := errors.Join(ctx.Err(), copyEntry(tree.Store, e, to)); err != nil {
			return err
		}
	}
	return nil
}

func copyEntry(store release.Store, e manifest.Entry, to *os.Root) error {
	switch {
	case e.Target != "":
		return to.Symlink(e.Target, e.Path)
	case e.IsDir():
		return errors.Join(to.Mkdir(e.Path, 0o700), to.Chmod(e.Path, e.Mode))
	}
	from, err := store.Open(e.Sum)
	if err != nil {
		return err
	}
	defer from.Close()
	f, err := to.Create(e.Path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return errors.Join(err, f.Chmod(e.Mode), f.Close())
}

// pin pulls or builds the images that have no pin yet.
func (w *workshop) pin(ctx context.Context, config *compose.Config) error {
	kept, _ := spec.ListReleases(ctx, registry.Client{Call: w.Call}, w.release.App) // else the oldest images go first
	w.use.Arguments, w.lineage = config.Arguments, spec.LineageOf(w.release.Number, kept)
	for _, builds := range []bool{true, false} { // a service may use what another builds
		for _, name := range config.InOrder() {
			service := config.Services[name]
			named := imageKey(name, service)
			if builds != (service.Build != nil) || w.use.Images[named] != "" {
				continue
			}
			key := named
			if builds {
				key = w.record.BuiltFor(w.release, config.Arguments)[named]
			}
			pin, pinned := w.record.Images[key]
			mayRebuild := !w.Release.InCopies() || w.record.Last.ID == w.Self.ID // another copy may have it
			if pinned && builds && mayRebuild && w.isLost(ctx, key, service.Tag, pin) {
				w.Say(fmt.Sprintf("the image %s is gone, so it is built again from the files of release %d", key, w.release.Number))
				pinned = false
			}
			if !pinned {
				var err error
				key, pin, err = w.make(ctx, name, service)
				if err != nil {
					return fmt.Errorf("cannot get the image %s: %w", named, err)
				}
			}
			w.use.Images[named], w.pins[key] = key, pin
		}
	}
	return nil
}

// noteBuilt records the images before their release starts.
func (w *workshop) noteBuilt(r *spec.DataRecord) {
	r.NoteUse(w.use, w.pins, w.lineage)
	becomeLast(w.Service, r, w.release)
}

// isLost reports whether a built image is neither here nor in the colony. It is false in doubt.
func (s *Service) isLost(ctx context.Context, key, tag string, pin spec.PinnedImage) bool {
	image, err := s.findPinned(ctx, key, tag, pin)
	if image != nil || err != nil {
		return false
	}
	return !imageStore{s}.isStored(key, pin)
}

// make pulls only an image that the machine lacks, as `up` would.
func (w *workshop) make(ctx context.Context, name string, service *compose.Service) (key string, pin spec.PinnedImage, _ error) {
	image, err := compose.FindImage(ctx, service.Tag)
	if err == nil && (image == nil || service.Build != nil) {
		image, err = w.obtain(ctx, name, service)
	}
	if err != nil {
		return "", pin, err
	}
	key, pin = imageKey(name, service), w.pinOf(image)
	if service.Build != nil {
		key = fmt.Sprintf("%s (%.12s)", key, image.Sum())
		pin.Digest = "" // no registry has it
	}
	return key, pin, image.Tag(ctx, w.pinnedName(key))
}

func (w *workshop) obtain(ctx context.Context, name string, service *compose.Service) (*compose.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, imageDeadline)
	defer cancel()
	if err := w.open(ctx); err != nil {
		return nil, err
	}
	verb := "pull"
	if service.Build != nil {
		verb = "build"
	}
	w.Say(fmt.Sprintf("Compose is to %s the image %s", verb, service.Tag))
	if err := w.runLogged(w.line.Compose(ctx, verb, name)); err != nil {
		return nil, err
	}
	image, err := compose.FindImage(ctx, service.Tag)
	if image == nil && err == nil {
		err = errors.New("the engine does not have it")
	}
	return image, err
}

// choose is chooseImages for an application.
func (w *workshop) choose(ctx context.Context, config *compose.Config) (chosenImages, error) {
	defer w.close()
	err := w.buildOnce(ctx, config)
	if err == nil {
		err = w.pin(ctx, config)
	}
	c := chosenImages{pins: w.pins, others: map[string]string{}, use: w.use, lineage: w.lineage}
	if err != nil {
		return c, err
	}
	var hasVolumes bool
	for name, service := range config.Services {
		named := imageKey(name, service)
		key := w.use.Images[named]
		image, err := w.requirePinned(ctx, key, service.Tag, w.pins[key])
		if err != nil {
			return c, fmt.Errorf("cannot get the image %s: %w", key, err)
		}
		tagged, _ := compose.FindImage(ctx, service.Tag) // then the pinned name will do
		if key != named || tagged.Sum() != image.Sum() {
			c.others[name] = w.pinnedName(key)
		}
		service.Chosen = image
		service.Implied = slices.Collect(maps.Keys(image.Config.Volumes))
		hasVolumes = hasVolumes || len(service.Implied) > 0
	}
	if !hasVolumes || !w.release.InCopies() {
		return c, nil
	}
	if err := w.open(ctx); err != nil { // no machine may have prepared the release
		return c, err
	}
	return c, w.checkShared(ctx)
}

// requirePinned fetches an image of an earlier release, which a stand-by need not have had.
func (w *workshop) requirePinned(ctx context.Context, key, tag string, pin spec.PinnedImage) (*compose.Image, error) {
	image, err := w.findPinned(ctx, key, tag, pin)
	if image != nil || err != nil {
		return image, err
	}
	if err := awaitStored(ctx, w.Service, key, pin); err != nil {
		return nil, err
	}
	image, err = w.findPinned(ctx, key, tag, pin)
	if image == nil && err == nil {
		err = errors.New("this machine lacks the one with which the service has run")
	}
	return image, err
}
