// This file finds hashed assets of the previous release in the application's store, if the live
// release lacks them. A picture also needs a successor, since a person may have removed it on
// purpose.

package access

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"sync"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/private"
)

// ReleaseStep leads from one release of an application to the next.
type ReleaseStep struct {
	Store        string // the directory with the files of its releases
	Before, Live string // the sums of their manifests
}

// lastSteps has an *index for each store.
var lastSteps sync.Map

type index struct {
	mu   sync.Mutex
	step ReleaseStep
	sums map[string]string // by path in the application
}

// Find returns the file in the store that has an earlier asset, or "".
func (s ReleaseStep) Find(name string) string {
	found, _ := lastSteps.LoadOrStore(s.Store, &index{})
	i := found.(*index)
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.step != s {
		sums, err := s.removed()
		if err != nil && !errors.Is(err, os.ErrNotExist) { // the next request tries again
			return ""
		}
		i.step, i.sums = s, sums
	}
	if i.sums[name] == "" {
		return ""
	}
	return filepath.Join(s.Store, i.sums[name])
}

func (s ReleaseStep) removed() (sums map[string]string, _ error) {
	before, err := s.entries(s.Before)
	if err != nil {
		return nil, err
	}
	live, err := s.entries(s.Live)
	if err != nil {
		return nil, err
	}
	sums = map[string]string{}
	for _, e := range before {
		if e.Sum != "" && IsHashedAsset(e.Path) && !private.HasDot(path.Base(e.Path)) {
			sums[e.Path] = e.Sum
		}
	}
	renewed := map[string]bool{}
	for _, e := range live {
		common, hashed := withoutHash(e.Path)
		if hashed && sums[e.Path] == "" {
			renewed[common] = true
		}
		delete(sums, e.Path)
	}
	for name := range sums {
		common, _ := withoutHash(name)
		if isPicture(name) && (!renewed[common] || path.Base(common) == path.Ext(common)) {
			delete(sums, name)
		}
	}
	return sums, nil
}

func (s ReleaseStep) entries(sum string) ([]manifest.Entry, error) {
	f, err := os.OpenInRoot(s.Store, sum)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var m manifest.Manifest
	err = json.NewDecoder(io.LimitReader(f, manifest.MaxManifestBytes)).Decode(&m)
	if err != nil {
		return nil, err
	}
	return m.Entries, m.Check()
}
