// This file tells an upload from a deployed file by a list in the application's store. The list is
// read once for each release, when a request first needs it.

package access

import (
	"sync"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// broughtLists has a *broughtList for each store.
var broughtLists sync.Map

type broughtList struct {
	mu      sync.Mutex
	release spec.Release
	paths   manifest.Brought
}

// IsNewInRelease reports whether a path of an application has certainly come with no release.
func IsNewInRelease(store string, live spec.Release, name string) bool {
	found, _ := broughtLists.LoadOrStore(store, &broughtList{})
	l := found.(*broughtList)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.release != live {
		paths, err := manifest.LoadBrought(store, live.Files)
		if err != nil { // the next request tries again
			return false
		}
		l.release, l.paths = live, paths
	}
	return l.paths.IsNew(name)
}
