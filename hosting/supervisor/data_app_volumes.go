// This file keeps a change of a Dockerfile's VOLUME lines from hiding data or code. A volume is
// mounted for all later releases, rollbacks too, so a wrong one must be refused before it is made.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// loneVolumes are those of a service that runs by a lone Dockerfile.
type loneVolumes struct{ *Service }

func loneKey(target string) string {
	return compose.Anonymous(compose.LoneService, path.Join("/", target))
}

func declaredBy(image *compose.Image) (targets []string) {
	for target := range image.Config.Volumes {
		targets = append(targets, path.Join("/", target))
	}
	slices.Sort(targets)
	return targets
}

// splitVolumes gives each new volume the directory that an outer one has at its path, which it
// would otherwise cover. That is one rename, so a crash leaves the files in either place.
func (s loneVolumes) splitVolumes(root *os.Root, targets []string) error {
	for _, target := range slices.Sorted(slices.Values(targets)) {
		key := loneKey(target)
		if s.holds(key) {
			continue
		}
		covered, err := s.coveredBy(root, path.Join("/", target))
		if covered != "" {
			err = errors.Join(root.Rename(covered, placeOf(key)), fsutil.Sync(root.Open(volumesDir)), fsutil.Sync(root.Open(path.Dir(covered))))
		}
		if err != nil {
			return fmt.Errorf("cannot move the files of %s into their new volume: %w", target, err)
		}
	}
	return nil
}

// coveredBy returns the directory that a container sees at a path in the nearest outer volume, or
// "". It follows no link, since a container could have aimed that at any file of the application.
func (s loneVolumes) coveredBy(root *os.Root, target string) (string, error) {
	outer := path.Dir(target)
	for outer != "/" && !s.holds(loneKey(outer)) {
		outer = path.Dir(outer)
	}
	if outer == "/" {
		return "", nil
	}
	dir := placeOf(loneKey(outer))
	for name := range strings.SplitSeq(strings.TrimPrefix(target, outer), "/") {
		dir = path.Join(dir, name)
		info, err := root.Lstat(dir)
		if os.IsNotExist(err) {
			return "", nil
		}
		if err != nil || !info.IsDir() {
			return "", err
		}
	}
	return dir, nil
}

// checkLoneVolumes compares the next release's image with the live one.
func (w *workshop) checkLoneVolumes(ctx context.Context) error {
	named := imageKey(compose.LoneService, w.config.Services[compose.LoneService])
	live, liveErr := compose.FindImage(ctx, w.pinnedName(w.record.UseOf(w.record.Started)[named]))
	next, nextErr := compose.FindImage(ctx, w.pinnedName(w.use.Images[named]))
	if live == nil || next == nil || live.Sum() == next.Sum() {
		return errors.Join(liveErr, nextErr)
	}
	if err := (loneVolumes{w.Service}).checkSwap(declaredBy(live), declaredBy(next)); err != nil {
		return err
	}
	targets, err := loneVolumes{w.Service}.volumesOverCode(next)
	if err != nil {
		return err
	}
	for _, target := range targets {
		before, liveErr := live.SumOf(ctx, target)
		after, nextErr := next.SumOf(ctx, target)
		if err := errors.Join(liveErr, nextErr); err != nil {
			return fmt.Errorf("cannot look at %s in the image: %w", target, err)
		}
		if before != after && after != compose.SumOfNothing {
			return w.hiddenCode(target)
		}
	}
	return nil
}

// checkSwap refuses what looks like a moved volume, since the program would find its data gone.
func (s loneVolumes) checkSwap(live, next []string) error {
	for _, dropped := range live {
		isKept := spec.KeyWithin(dropped, next...) // it may be a part of an outer one
		files, err := s.names(placeOf(loneKey(dropped)))
		if err != nil {
			return err
		}
		for _, added := range next {
			if len(files) > 0 && !isKept && !s.holds(loneKey(added)) && !spec.KeyWithin(added, live...) {
				return fmt.Errorf("the new image has the volume %s in place of %s, so the program would not find its data. "+
					"Keep the line VOLUME %[2]s for one deploy. If the files are to move, copy them with that deploy's --migrate", added, dropped)
			}
		}
	}
	return nil
}

// volumesOverCode returns the volumes in which an image's files are no mere seed for the data:
// those that it does not declare, and those around its working directory.
func (s loneVolumes) volumesOverCode(image *compose.Image) ([]string, error) {
	declared := declaredBy(image)
	targets := slices.DeleteFunc(slices.Clone(declared), func(target string) bool {
		return !spec.KeyWithin(path.Join("/", image.Config.WorkingDir), target)
	})
	keys, err := s.names(volumesDir)
	for _, key := range keys {
		if name, target, ok := compose.CutAnonymous(key); ok && name == compose.LoneService && !slices.Contains(declared, target) {
			targets = append(targets, target)
		}
	}
	return targets, err
}

func (w *workshop) hiddenCode(target string) error {
	key := loneKey(target)
	if !w.holds(key) {
		return fmt.Errorf("the volume %s has the image's working directory, so it would hide the program of each other release. "+
			"Let VOLUME name only directories with data, or put the program elsewhere", target)
	}
	giveUp := fmt.Sprintf("stop it with `honeyant app rm %s`, move %s away", w.release.App, w.Place(key))
	if slices.Contains(w.record.Moved, key) {
		giveUp = fmt.Sprintf("move %s away on %s, run `%s`", w.Place(key), w.Self.Name, w.step("--abandon", key))
	}
	return fmt.Errorf("the new image changes files in %s, but a volume there would hide them. "+
		"If they are data, give the Dockerfile VOLUME %[1]s and a last WORKDIR outside it. Otherwise %s, and deploy without that VOLUME", target, giveUp)
}
