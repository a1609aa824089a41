// This file moves volumes and local paths into .service in the service's directory, where snapshots
// have them. A copy gets its name only when it is whole and synced, and the record changes after
// that, so an interrupted move starts again.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/human"
)

// These are below the service's directory.
const (
	topDir      = ".service"
	volumesDir  = topDir + "/volumes"
	pathsDir    = topDir + "/paths"
	imagesDir   = topDir + "/images"
	layersDir   = topDir + "/layers"
	stagingDir  = topDir + "/new"
	replacedDir = topDir + "/replaced"
)

// VolumesDir has the volumes of a service's containers, below its directory.
const VolumesDir = volumesDir

// placeOf returns where an item lies below the service's directory.
func placeOf(key string) string {
	if filepath.IsAbs(key) {
		return pathsDir + "/" + url.QueryEscape(key)
	}
	return volumesDir + "/" + key
}

// Place returns where the data of a key lie in the colony.
func (s *Service) Place(key string) string { return filepath.Join(s.Dir, placeOf(key)) }

func (s *Service) holds(key string) bool { return exists(s.Place(key)) }

// names lists a directory below the service's, which need not exist.
func (s *Service) names(dir string) (all []string, _ error) {
	entries, err := os.ReadDir(filepath.Join(s.Dir, dir))
	if os.IsNotExist(err) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all, err
}

// makePrivate makes a directory in topDir. What it gets was behind closed directories before.
func makePrivate(root *os.Root, dir string) error {
	if err := root.MkdirAll(topDir, 0o755); err != nil {
		return err
	}
	if err := root.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(fsutil.Sync(root.Open(topDir)), fsutil.Sync(root.Open(".")))
}

// moveIn carries out a request. What cannot be moved stays in use where it is.
func (s *Service) moveIn(ctx context.Context, root *os.Root, r *spec.DataRecord) (*spec.DataRecord, error) {
	if !r.Move {
		return r, nil
	}
	var failure error
	var moved []string
	for _, item := range r.On(s.Self) {
		if spec.KeyWithin(item.Key(), moved...) {
			continue
		}
		s.Say(fmt.Sprintf("moving %s into the colony", item))
		fault := s.copyIn(ctx, root, item)
		if fault != nil {
			failure = fmt.Errorf("%s stays on %s: %w", item, s.Self.Name, fault)
			s.Say(failure.Error())
		} else {
			moved = append(moved, item.Key())
		}
		_, err := s.change(ctx, func(r *spec.DataRecord) {
			if fault == nil {
				spec.IncludeWord(&r.Moved, item.Key())
				r.Drop(s.Self, item.Key())
			} else if item.Asked && s.checkMovable(item) != nil { // a mistyped path binds nothing
				r.Local = slices.DeleteFunc(r.Local, func(i spec.DataItem) bool { return i.Asked && i.Path == item.Path })
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return s.change(ctx, func(r *spec.DataRecord) {
		r.Move = false
		if failure != nil {
			r.Failure = failure.Error()
		}
	})
}

func (s *Service) checkMovable(item spec.DataItem) error {
	switch {
	case item.Fixed || item.InLayer() || item.Volume != "" && s.line() == nil:
		return errors.New("the service would not use the copy. See: honeyant help failover#data-that-cannot-be-moved")
	case !exists(item.Path):
		return fmt.Errorf("it does not exist. If it is listed, and gone for good: %s", s.step("--abandon", item.Key()))
	case item.Volume != "":
		return nil
	case resolved(item.Path) != item.Path:
		return fmt.Errorf("it leads through a symbolic link; name %s", resolved(item.Path))
	case s.shared(item.Path) || spec.KeyWithin(item.Path, s.NodeDir):
		return errors.New("it has the files of other programs too; name the service's own directories")
	case !onDisk(item.Path):
		return errors.New("it is scratch, or not on the local disk")
	}
	return nil
}

func (s *Service) copyIn(ctx context.Context, root *os.Root, item spec.DataItem) error {
	if err := s.checkMovable(item); err != nil {
		return err
	}
	if err := root.RemoveAll(stagingDir); err != nil {
		return err
	}
	if err := s.checkRoom(sizeOf(item.Path)); err != nil {
		return err
	}
	place := placeOf(item.Key())
	if err := errors.Join(makePrivate(root, stagingDir), makePrivate(root, filepath.Dir(place))); err != nil {
		return err
	}
	defer root.RemoveAll(stagingDir)
	staging, err := root.Open(stagingDir)
	if err != nil {
		return err
	}
	defer staging.Close()
	source := item.Path
	if item.Volume != "" { // the engine's directory may be a link
		source = filepath.Join(resolved(filepath.Dir(source)), filepath.Base(source))
	}
	parent, err := OpenDirectory(filepath.Dir(source), false) // a link may have come since the check
	if err != nil {
		return err
	}
	defer parent.Close()
	cp := exec.CommandContext(ctx, "cp", "-a", "--", proc.Self.FD(4)+"/"+filepath.Base(source), proc.Self.FD(3)+"/copy")
	cp.ExtraFiles = []*os.File{staging, parent}
	if err := compose.Run(cp); err != nil {
		return err
	}
	if err := fsutil.SyncTree(proc.Self.FD(int(staging.Fd())) + "/copy"); err != nil {
		return err
	}
	if s.holds(item.Key()) {
		aside := fmt.Sprintf("%s/%s.%d", replacedDir, filepath.Base(place), time.Now().UnixNano())
		if err := errors.Join(makePrivate(root, replacedDir), root.Rename(place, aside)); err != nil {
			return err
		}
	}
	if err := root.Rename(stagingDir+"/copy", place); err != nil {
		return err
	}
	return fsutil.Sync(root.Open(filepath.Dir(place)))
}

// checkRoom keeps a hopeless copy from filling the colony for everybody.
func (s *Service) checkRoom(size int64) error {
	var info syscall.Statfs_t
	if err := syscall.Statfs(s.Dir, &info); err != nil {
		return err
	}
	if free := int64(info.Bavail) * int64(info.Bsize); size > free {
		return fmt.Errorf("it needs %s, and %s has only %s free", human.Size(size), s.Dir, human.Size(free))
	}
	return nil
}

func sizeOf(path string) (size int64) {
	_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error { // the copy reports errors
		if err == nil {
			size += min(info.Size(), 512*info.Sys().(*syscall.Stat_t).Blocks)
		}
		return nil
	})
	return size
}
