// This file records which images each release ran, so that a rollback finds them even after a later
// build has reused their names. An image stays pinned while a recent release uses it.

package spec

import (
	"maps"
	"reflect"
	"slices"
)

const (
	// keptReleases is how many keep their images.
	keptReleases = 10
	// mostImages keeps a record within the registry's limit. Then fewer releases do.
	mostImages = 40
)

// ImageUse is the images of a release.
type ImageUse struct {
	Number int               `json:"number"`
	Files  string            `json:"files"`
	Images map[string]string `json:"images"` // keys of DataRecord.Images, by the names in the project
	// Arguments is the sum of the variables with which a lone Dockerfile was built.
	Arguments string `json:"arguments,omitempty"`
}

// Preparation asks the service's machine to get the images of a release that is not live yet, or
// to stage its files.
type Preparation struct {
	Release Release `json:"release"`
	Files   bool    `json:"files,omitempty"`
	Began   bool    `json:"began,omitempty"`
	By      string  `json:"by,omitempty"` // the ID of the machine that has begun
	Failure string  `json:"failure,omitempty"`
}

// Is reports whether both ask for the same. The other may be nil.
func (p Preparation) Is(other *Preparation) bool {
	return other != nil && p.Release == other.Release && p.Files == other.Files
}

// UseOf returns the images of a release, or else of the latest one with its files, or nil.
func (r *DataRecord) UseOf(release Release) (images map[string]string) {
	for _, u := range r.Uses {
		if u.Files == release.Files {
			images = u.Images
			if u.Number == release.Number {
				break
			}
		}
	}
	return images
}

// PinsOf returns the images that were prepared for a release, or with which it has started.
func (r *DataRecord) PinsOf(number int) (pins []PinnedImage) {
	if at := slices.IndexFunc(r.Uses, func(u ImageUse) bool { return u.Number == number }); at >= 0 {
		for _, key := range r.Uses[at].Images {
			pins = append(pins, r.Images[key])
		}
	}
	return pins
}

// BuiltFor is UseOf for a release that may need other build arguments than one with its files.
func (r *DataRecord) BuiltFor(release Release, arguments string) map[string]string {
	differs := func(u ImageUse) bool { return u.Number != release.Number && u.Arguments != arguments }
	fitting := DataRecord{Uses: slices.DeleteFunc(slices.Clone(r.Uses), differs)}
	return fitting.UseOf(release)
}

// NoteUse stores the images of a release. For room, it forgets those of releases that have failed,
// and then of the oldest. The one that has started last stays, since a change may be taken back.
func (r *DataRecord) NoteUse(use ImageUse, pins map[string]PinnedImage, l Lineage) {
	for key, pin := range pins {
		if r.Images[key].Sum != pin.Sum { // else the record may know of an archive by now
			r.Images[key] = pin
		}
	}
	if slices.ContainsFunc(r.Uses, func(u ImageUse) bool { return reflect.DeepEqual(u, use) }) { // a restart forgets none
		return
	}
	r.Uses = slices.DeleteFunc(r.Uses, func(u ImageUse) bool { return u.Number == use.Number })
	r.Uses = append(r.Uses, use)
	slices.SortFunc(r.Uses, func(a, b ImageUse) int { return a.Number - b.Number })
	mayGo := func(u ImageUse) bool { return u.Number != use.Number && u.Number != r.Started.Number }
	hasFailed := func(u ImageUse) bool { return mayGo(u) && u.Number < use.Number && !slices.Contains(l, u.Number) }
	for {
		maps.DeleteFunc(r.Images, func(key string, _ PinnedImage) bool { return !r.uses(key) })
		oldest := slices.IndexFunc(r.Uses, mayGo)
		if oldest < 0 || len(r.Uses)-oldest <= keptReleases && len(r.Images) <= mostImages {
			return
		}
		next := max(oldest, slices.IndexFunc(r.Uses, hasFailed))
		r.Uses = slices.Delete(r.Uses, next, next+1)
	}
}

func (r *DataRecord) uses(key string) bool {
	return slices.ContainsFunc(r.Uses, func(u ImageUse) bool { return slices.Contains(slices.Collect(maps.Values(u.Images)), key) })
}
