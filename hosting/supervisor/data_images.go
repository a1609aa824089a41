// This file pins a service's images, since a tag such as postgres:latest differs between machines.
// Each machine gets the pinned image beforehand, from its registry or through the service's
// directory. The pin is a name of the service's own, so no shared name changes.

package supervisor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// imageDeadline bounds the transfer of an image.
const imageDeadline = time.Hour

var errNotSaved = errors.New("the machine that runs the service has not stored it in the colony yet")

// imageKey is the same under Compose 1 and 2, which name a built image differently.
func imageKey(name string, service *compose.Service) string {
	if service.Image == "" {
		return "built for " + name
	}
	return service.Image
}

func (s *Service) pinnedName(key string) string {
	prefix := "honeyant.invalid/"
	if s.isApp() {
		prefix = appImages(s.Release.App)
	}
	return fmt.Sprintf("%s%.10x", prefix, sha256.Sum256([]byte(s.Path+"\x00"+key)))
}

func (s *Service) archiveOf(key string, pin spec.PinnedImage) string {
	return fmt.Sprintf("%s/%s-%s.tar", imagesDir, filepath.Base(s.pinnedName(key)), pin.Sum)
}

func (s *Service) pinOf(image *compose.Image) spec.PinnedImage {
	pin := spec.PinnedImage{Sum: image.Sum(), Tagged: image.Sum(), Arch: runtime.GOARCH, Built: image.Built(), Stateless: len(image.Config.Volumes) == 0}
	for _, digest := range image.RepoDigests {
		if pin.Digest == "" && !strings.HasPrefix(digest, "honeyant.invalid/") {
			pin.Digest = digest
		}
	}
	return pin
}

// findPinned returns nil if the machine lacks the image. One digest covers all kinds of processors.
func (s *Service) findPinned(ctx context.Context, key, tag string, pin spec.PinnedImage) (*compose.Image, error) {
	own := s.pinnedName(key)
	for _, name := range []string{own, tag, pin.Digest} {
		if name == "" {
			continue
		}
		image, err := compose.FindImage(ctx, name)
		switch {
		case err != nil:
			return nil, err
		case image == nil || !image.Has(pin.Sum) && !slices.Contains(image.RepoDigests, pin.Digest):
		case name == own:
			return image, nil
		default:
			return image, image.Tag(ctx, own)
		}
	}
	return nil, nil
}

// fetch gets a pinned image. If that fails, it asks the owner to save it.
func (s *Service) fetch(ctx context.Context, key string, pin spec.PinnedImage) error {
	ctx, cancel := context.WithTimeout(ctx, imageDeadline)
	defer cancel()
	store := imageStore{s}
	if pin.Arch == runtime.GOARCH && store.isStored(key, pin) {
		return store.loadImage(ctx, key, pin)
	}
	failure := errNotSaved
	if pin.Digest != "" {
		failure = compose.Run(s.line().Command(ctx, "docker", "pull", "--quiet", "--", pin.Digest))
	}
	if failure == nil {
		return nil
	}
	if pin.Arch != runtime.GOARCH {
		return fmt.Errorf("it is for %s, and no registry has it for %s", pin.Arch, runtime.GOARCH)
	}
	return errors.Join(failure, s.amend(ctx, key, pin, func(now *spec.PinnedImage) { now.Wanted, now.Archive = true, "" }))
}

// amend changes a pin, unless another has replaced it.
func (s *Service) amend(ctx context.Context, key string, pin spec.PinnedImage, edit func(*spec.PinnedImage)) error {
	_, err := s.change(ctx, func(r *spec.DataRecord) {
		if now := r.Images[key]; now.Sum == pin.Sum && now.Archive == pin.Archive {
			edit(&now)
			r.Images[key] = now
		}
	})
	return err
}

// chosenImages are those of a start.
type chosenImages struct {
	pins    map[string]spec.PinnedImage // by key
	tags    map[string]string           // by key
	others  map[string]string           // by service, if its own name means another image here
	use     spec.ImageUse               // of an application
	lineage spec.Lineage                // the same
}

// note stores them in the record of a start.
func (c chosenImages) note(r *spec.DataRecord, named spec.Release) {
	if !named.InCopies() { // else another machine may be at it
		r.Next = nil
	}
	if c.use.Number == 0 {
		r.Images, r.Uses = c.pins, nil
	} else {
		r.NoteUse(c.use, c.pins, c.lineage)
	}
	r.Started = named
}

// chooseImages also adds the images' volumes to the config.
func (s *Service) chooseImages(ctx context.Context, config *compose.Config, r *spec.DataRecord) (chosenImages, error) {
	if s.isApp() {
		return newWorkshop(s, s.Release, r).choose(ctx, config)
	}
	c := chosenImages{pins: map[string]spec.PinnedImage{}, tags: map[string]string{}, others: map[string]string{}}
	for _, builds := range []bool{true, false} { // a service may use what another builds
		for _, name := range slices.Sorted(maps.Keys(config.Services)) {
			service := config.Services[name]
			if builds != (service.Build != nil) {
				continue
			}
			key := imageKey(name, service)
			image, pin, err := s.chooseImage(ctx, config, name, r)
			if err != nil {
				return c, fmt.Errorf("cannot get the image %s: %w", key, err)
			}
			c.pins[key], c.tags[key] = pin, service.Tag
			if !image.Has(pin.Tagged) && !renews(config, service.Tag) {
				c.others[name] = s.pinnedName(key)
			}
			service.Implied = slices.Collect(maps.Keys(image.Config.Volumes))
		}
	}
	return c, nil
}

func renews(config *compose.Config, tag string) bool {
	for _, service := range config.Services {
		if service.Tag == tag && service.Renews {
			return true
		}
	}
	return false
}

// chooseImage leaves the pin only for a person's sake: who has pulled or built another image on the
// service's machine, or has added the service again where there is a newer one.
func (s *Service) chooseImage(ctx context.Context, config *compose.Config, name string, r *spec.DataRecord) (*compose.Image, spec.PinnedImage, error) {
	service := config.Services[name]
	key := imageKey(name, service)
	pin, pinned := r.Images[key]
	tagged, err := compose.FindImage(ctx, service.Tag)
	if err != nil {
		return nil, pin, err
	}
	here := r.Last.ID == s.Self.ID
	replaced := tagged != nil && !tagged.Has(pin.Sum) &&
		(here && !tagged.Has(pin.Tagged) || r.Version != s.Version && !r.Move && tagged.Built().After(pin.Built))
	if pinned && !replaced {
		pin.Tagged = tagged.Sum()
		image, err := s.findPinned(ctx, key, service.Tag, pin)
		if err == nil && image == nil {
			err = errors.New("this machine lacks the one with which the service has run")
		}
		return image, pin, err
	}
	if tagged == nil {
		tagged, err = s.obtain(ctx, config, name)
	}
	if err != nil {
		return nil, pin, err
	}
	return tagged, s.pinOf(tagged), tagged.Tag(ctx, s.pinnedName(key))
}

// obtain pulls or builds a missing image, as `up` would.
func (s *Service) obtain(ctx context.Context, config *compose.Config, name string) (*compose.Image, error) {
	service := config.Services[name]
	var verbs []string
	if service.Build == nil || service.Image != "" && !config.First && !service.Renews {
		verbs = append(verbs, "pull")
	}
	if service.Build != nil {
		verbs = append(verbs, "build")
	}
	var failure error
	for _, verb := range verbs {
		s.Say(fmt.Sprintf("Compose is to %s the image %s", verb, service.Tag))
		cmd := s.line().Compose(ctx, verb, name)
		cmd.Stdout = os.Stdout
		failure = compose.Run(cmd)
		image, err := compose.FindImage(ctx, service.Tag)
		if image != nil || err != nil {
			return image, err
		}
	}
	return nil, cmp.Or(failure, errors.New("the engine does not have it"))
}
