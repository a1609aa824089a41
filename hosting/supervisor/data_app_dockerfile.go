// This file fits the project of a lone Dockerfile to its built image. The image's user gets the
// volumes, since there is no Compose file in which a person could arrange that.

package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// volumeUserFile has the ID of the user who got the volumes, if no other has run since.
const volumeUserFile = topDir + "/volume-user"

// fitToImage follows the choice of the image, and the making of its volumes.
func (l *launch) fitToImage(ctx context.Context, root *os.Root, config *compose.Config) error {
	if l.lone == nil {
		return nil
	}
	service := config.Services[compose.LoneService]
	text, err := l.lone.ForImage(service.Chosen)
	if err != nil {
		return err
	}
	if _, err := l.lone.From(l.Dir, l.runFile(""), text); err != nil || len(service.Implied) == 0 {
		return err
	}
	uid, err := service.UID(ctx)
	if err == nil {
		err = l.giveVolumes(ctx, root, service, uid)
	}
	if err != nil {
		return fmt.Errorf("cannot give the volumes to the image's user: %w", err)
	}
	return nil
}

// giveVolumes may be repeated after a crash. It walks a volume only if that is new, or if another
// user may have written to it.
func (s *Service) giveVolumes(ctx context.Context, root *os.Root, service *compose.Service, uid int) error {
	last, _ := root.ReadFile(volumeUserFile) // then all is given
	isSameUser := string(last) == strconv.Itoa(uid)
	if last != nil && !isSameUser {
		if err := errors.Join(root.Remove(volumeUserFile), fsutil.Sync(root.Open(topDir))); err != nil {
			return err
		}
	}
	if uid == 0 {
		return nil
	}
	for _, target := range service.Implied {
		target = path.Join("/", target)
		key := compose.Anonymous(compose.LoneService, target)
		if !s.holds(key) { // a person has left it on the machine
			continue
		}
		if err := s.fillVolume(ctx, root, service.Chosen, key); err != nil {
			return err
		}
		if err := giveTree(ctx, s.Place(key), uid, !isSameUser); err != nil {
			return err
		}
	}
	service.Filled = true
	if isSameUser {
		return nil
	}
	return root.WriteFile(volumeUserFile, []byte(strconv.Itoa(uid)), 0o600)
}

// fillVolume gives an empty volume the image's files, all at once. The engine would do that only at
// the start, and would give the volume back to their owner.
func (s *Service) fillVolume(ctx context.Context, root *os.Root, image *compose.Image, key string) error {
	if present, err := s.names(placeOf(key)); len(present) > 0 || err != nil {
		return err
	}
	if err := errors.Join(root.RemoveAll(stagingDir), makePrivate(root, stagingDir)); err != nil {
		return err
	}
	defer root.RemoveAll(stagingDir)
	_, target, _ := compose.CutAnonymous(key)
	copied := path.Join(stagingDir, path.Base(target))
	if err := image.Export(ctx, target, filepath.Join(s.Dir, stagingDir)); err != nil {
		return err
	}
	if info, err := root.Lstat(copied); err != nil || !info.IsDir() {
		return nil
	}
	if names, err := s.names(copied); len(names) == 0 {
		return err
	}
	if err := fsutil.SyncTree(filepath.Join(s.Dir, copied)); err != nil {
		return err
	}
	if err := root.Remove(placeOf(key)); err != nil { // this fails unless it is still empty
		return err
	}
	return errors.Join(root.Rename(copied, placeOf(key)), fsutil.Sync(root.Open(volumesDir)))
}

// giveTree follows no link. It changes the top last, so a top that has the user shows that the
// walk was completed. Such a tree is walked only if again is set.
func giveTree(ctx context.Context, top string, uid int, again bool) error {
	info, err := os.Lstat(top)
	if err != nil || ownerOf(info) == uid && !again {
		return err
	}
	err = filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
		if err == nil && name != top && ownerOf(info) != uid {
			err = os.Lchown(name, uid, -1)
		}
		return cmp.Or(err, ctx.Err())
	})
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(top, info.Mode()|0o700), os.Lchown(top, uid, -1))
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// checkPort refuses an image with several ports while the live release still serves.
func (w *workshop) checkPort(ctx context.Context) error {
	if w.lone == nil {
		return nil
	}
	image, err := w.loneImage(ctx)
	if image != nil {
		_, err = w.lone.ForImage(image)
	}
	return err
}

// loneImage returns nil for one that has run on another machine. The start fetches that.
func (w *workshop) loneImage(ctx context.Context) (*compose.Image, error) {
	key := w.use.Images[imageKey(compose.LoneService, w.config.Services[compose.LoneService])]
	return compose.FindImage(ctx, w.pinnedName(key))
}
