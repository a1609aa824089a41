// This file passes images that no registry has to other machines, through the service's directory.
// The record names an archive only when it and its layers are durable. A layer stays while a pinned
// image needs it.

package supervisor

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// imageStore is imagesDir and layersDir of a service.
type imageStore struct{ *Service }

// layersOf returns those that a stored image needs.
func (s imageStore) layersOf(key string, pin spec.PinnedImage) ([]string, error) {
	archive, err := os.OpenInRoot(s.Dir, s.archiveOf(key, pin))
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	return namedLayers(archive)
}

// isStored reports whether the colony has all parts of an image. It is true in doubt.
func (s imageStore) isStored(key string, pin spec.PinnedImage) bool {
	if pin.Archive == "" {
		return false
	}
	layers, err := s.layersOf(key, pin)
	isMissing := func(sum string) bool { return !exists(filepath.Join(s.Dir, layersDir, sum)) }
	return !os.IsNotExist(err) && !slices.ContainsFunc(layers, isMissing)
}

// loadImage checks the archive first: one that a client has planted could replace any image.
func (s imageStore) loadImage(ctx context.Context, key string, pin spec.PinnedImage) error {
	root, err := os.OpenRoot(s.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	archive, err := root.Open(s.archiveOf(key, pin))
	if err != nil {
		return err
	}
	defer archive.Close()
	hash := sha256.New()
	size, err := io.Copy(hash, archive)
	if err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != pin.Archive {
		return fmt.Errorf("somebody has changed %s; remove it", archive.Name())
	}
	load := func(present map[string]bool) error {
		from, to := io.Pipe()
		joined := make(chan error, 1)
		go func() {
			err := layerStore{root: root}.join(to, io.NewSectionReader(archive, 0, size), present)
			to.CloseWithError(err)
			joined <- err
		}()
		cmd := s.line().Command(ctx, "docker", "load", "--quiet")
		cmd.Stdin = from
		err := compose.Run(cmd)
		from.Close()
		if cause := <-joined; cause != nil && !errors.Is(cause, io.ErrClosedPipe) {
			return cause
		}
		return err
	}
	present := s.presentLayers(ctx)
	if len(present) > 0 && load(present) == nil { // the engine may have one only on top of others
		return nil
	}
	return load(nil)
}

// presentLayers returns those of the service's images that `docker load` does not read again. With
// containerd's store, that is not known.
func (s imageStore) presentLayers(ctx context.Context) map[string]bool {
	engine, unknown := compose.AskEngine(ctx)
	r, err := s.Load(ctx)
	if err != nil || unknown != nil || engine.UsesContainerd() {
		return nil
	}
	present := map[string]bool{}
	for key := range r.Images {
		image, _ := compose.FindImage(ctx, s.pinnedName(key)) // then its layers are sent
		if image == nil {
			continue
		}
		for _, digest := range image.RootFS.Layers {
			present[strings.TrimPrefix(digest, "sha256:")] = true
		}
	}
	return present
}

// serve is saveImages for a service that may run in copies. There, only the machine with an image
// stores it, and the last one prunes. It reads the record again, which may name more by its turn.
func (s imageStore) serve(ctx context.Context, r *spec.DataRecord) error {
	if !s.Release.InCopies() {
		return s.saveImages(ctx, r)
	}
	isDue := func(pin spec.PinnedImage) bool { return pin.Wanted && pin.Archive == "" }
	if r.Last.ID != s.Self.ID && !slices.ContainsFunc(slices.Collect(maps.Values(r.Images)), isDue) {
		return nil
	}
	return inTurn(ctx, s.Service, storing, func() error {
		now, err := s.Load(ctx)
		if err != nil {
			return err
		}
		return s.saveImages(ctx, now)
	})
}

// saveImages stores the wanted images in the directory, and removes those that are pinned no more.
func (s imageStore) saveImages(ctx context.Context, r *spec.DataRecord) (err error) {
	root, err := os.OpenRoot(s.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for key, pin := range r.Images {
		if pin.Wanted && pin.Archive == "" {
			err = errors.Join(err, s.saveImage(ctx, root, key, pin))
		}
	}
	return errors.Join(err, s.pruneImages(root, r))
}

func (s imageStore) pruneImages(root *os.Root, r *spec.DataRecord) error {
	needed := map[string]bool{}
	for key, pin := range r.Images {
		needed[s.archiveOf(key, pin)] = true
		layers, err := s.layersOf(key, pin)
		if err != nil && !os.IsNotExist(err) && pin.Archive != "" {
			return err
		}
		for _, sum := range layers {
			needed[layersDir+"/"+sum] = true
		}
	}
	var failure error
	for _, dir := range []string{imagesDir, layersDir} {
		names, err := s.names(dir)
		failure = errors.Join(failure, err)
		for _, name := range names {
			if !needed[dir+"/"+name] {
				failure = errors.Join(failure, root.Remove(dir+"/"+name))
			}
		}
	}
	return failure
}

func (s imageStore) saveImage(ctx context.Context, root *os.Root, key string, pin spec.PinnedImage) error {
	ctx, cancel := context.WithTimeout(ctx, imageDeadline)
	defer cancel()
	image, err := s.findPinned(ctx, key, "", pin)
	if err != nil || !image.Has(pin.Sum) {
		return err
	}
	if err := makePrivate(root, imagesDir); err != nil {
		return err
	}
	archive, err := root.Create(s.archiveOf(key, pin))
	if err != nil {
		return err
	}
	hash := sha256.New()
	err = s.export(ctx, root, key, io.MultiWriter(archive, hash))
	if err := errors.Join(err, archive.Sync(), archive.Close(), fsutil.Sync(root.Open(imagesDir))); err != nil {
		return errors.Join(err, root.Remove(s.archiveOf(key, pin)))
	}
	return s.amend(ctx, key, pin, func(now *spec.PinnedImage) { now.Archive = hex.EncodeToString(hash.Sum(nil)) })
}

// export leaves as much room as it takes: nobody has asked to fill the colony.
func (s imageStore) export(ctx context.Context, root *os.Root, key string, archive io.Writer) error {
	room := func(size int64) error { return s.checkRoom(2 * size) }
	save := s.line().Command(ctx, "docker", "save", s.pinnedName(key)+":latest")
	from, to := io.Pipe()
	defer from.Close()
	save.Stdout = to
	go func() { to.CloseWithError(compose.Run(save)) }()
	if err := (layerStore{root: root, spool: s.NodeDir, room: room}).split(archive, from); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, from) // its end tells whether the engine has written all
	return err
}
