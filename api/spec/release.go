// This file defines how sites and services name the release that they run. No other record says
// which release is live, so the leader rolls a deploy back by storing the earlier definitions.

package spec

import (
	"errors"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// AppsDir has a directory for each application.
const AppsDir = "/apps"

var (
	appName  = lazyregexp.New(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`)
	filesSum = lazyregexp.New(`^[0-9a-f]{64}$`)
)

// Release is what a site or service of an application runs. Others have the zero value.
// Requests wait while it changes.
type Release struct {
	App    string `json:"app"`
	Number int    `json:"number"`
	Files  string `json:"files"` // the sum of its manifest

	Restarts int  `json:"restarts,omitempty"` // a new count starts its programs again
	Paused   bool `json:"paused,omitempty"`   // nothing may use its directory, but a migration

	Copies CopyCount `json:"copies,omitempty"` // see AppSpec
}

// IsAppName reports whether a name can be that of a directory, a Compose project and a database.
func IsAppName(name string) bool { return appName.MatchString(name) }

// AppDir returns where an application runs, from the volume's root.
func AppDir(name string) string { return AppsDir + "/" + name }

// StoreDir returns where the files of its releases are kept.
func StoreDir(name string) string { return AppsDir + "/.releases/" + name }

// Check refuses what must not become a part of a path.
func (r Release) Check() error {
	if r == (Release{}) || IsAppName(r.App) && r.Number > 0 && filesSum.MatchString(r.Files) {
		return nil
	}
	return errors.New("its release is damaged; deploy it again")
}
