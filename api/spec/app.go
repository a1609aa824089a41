// This file defines the record of an application: its directory, user, releases, sites and service.
// A release's record is stored before any definition names it, and never changes.

package spec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// App is what outlasts an application's releases, and its removal.
type App struct {
	Name   string `json:"name"`
	UID    uint32 `json:"uid,omitempty"` // its own user; 0 as long as it has needed none
	Last   int    `json:"last"`          // the highest number of a release
	Source string `json:"source"`        // the directory that was deployed last, on its machine
	// Worked is the last release that was seen to work. A removed application goes on from it.
	Worked int `json:"worked,omitempty"`

	// Origin is that of the repository from which it was deployed last. See source.Git.
	Origin string `json:"origin,omitempty"`
	// Roles and Exclude are no part of a release: a rollback must not take data for code again.
	Roles   PathRoles `json:"roles,omitzero"`
	Exclude []string  `json:"exclude,omitempty"` // lines as in a .gitignore

	// CopyOf names the application of which it began as a copy. Copying is set until that command
	// has ended. Both need level 9.
	CopyOf  string `json:"copy_of,omitempty"`
	Copying bool   `json:"copying,omitempty"`

	// SharedTmp gives its processes the machine's /tmp. See app_stored.go.
	SharedTmp bool `json:"-"`

	Database *AppDatabase `json:"database,omitempty"`
	// DatabaseMade is set once its server has had the database. From then on, none is made anew.
	DatabaseMade bool `json:"database_made,omitempty"`
	// TablesCount makes its tables count towards the quota of its directory. A quota from before
	// was meant for files alone.
	TablesCount bool `json:"tables_count,omitempty"`
}

// AppKey is where the registry has an application.
func AppKey(name string) string { return registry.Apps + name }

// LoadApp returns an application. Errors: NotExist.
func LoadApp(ctx context.Context, colony registry.Client, name string) (App, error) {
	var a App
	found, err := get(ctx, colony, AppKey(name), &a)
	if err == nil && !found {
		err = honeyant.E("", honeyant.NotExist, "", fmt.Errorf("the colony has no application %q; see: honeyant app ls", name))
	}
	return a, err
}

// UpdateApp stores what edit makes of an application, which may be new.
func UpdateApp(ctx context.Context, colony registry.Client, name string, edit func(*App)) (a App, _ error) {
	err := colony.Update(ctx, AppKey(name), func(old []byte) ([]byte, error) {
		a = App{Name: name}
		if len(old) > 0 {
			if err := json.Unmarshal(old, &a); err != nil {
				return nil, honeyant.E("", honeyant.Corrupt, AppKey(name), err)
			}
		}
		edit(&a)
		return json.Marshal(a)
	})
	return a, err
}

func get(ctx context.Context, colony registry.Client, key string, into any) (found bool, _ error) {
	e, err := colony.Get(ctx, key)
	if err != nil || e.Version == 0 {
		return false, err
	}
	if err := json.Unmarshal(e.Value, into); err != nil {
		return true, honeyant.E("", honeyant.Corrupt, key, err)
	}
	return true, nil
}

// LiveApp is the definitions that run an application.
type LiveApp struct {
	Release Release // zero if there are none
	Sites   []Site
	Service *Service // or nil
}

// HasOwner reports whether one machine alone runs the application, and may change its directory.
func (l LiveApp) HasOwner() bool { return l.Service != nil && !l.Service.Release.InCopies() }

// RunsAnywhere reports whether each machine can run its jobs. Those of a container need that.
func (l LiveApp) RunsAnywhere() bool {
	return l.Service == nil || l.Service.Release.InCopies() && l.Service.HasOwnUser()
}

// ListLiveApps returns the applications that have a definition, by name.
func ListLiveApps(ctx context.Context, colony registry.Client) (map[string]LiveApp, error) {
	sites, unread := registry.ListJSON[Site](ctx, colony, registry.Sites)
	services, err := registry.ListJSON[Service](ctx, colony, registry.Services)
	return GroupByApp(sites, services), errors.Join(unread, err)
}

// GroupByApp sorts definitions by their applications.
func GroupByApp(sites []Site, services []Service) map[string]LiveApp {
	all := map[string]LiveApp{}
	for _, s := range sites {
		live := all[s.Release.App]
		live.Release = s.Release
		live.Sites = append(live.Sites, s)
		all[s.Release.App] = live
	}
	for _, s := range services {
		live := all[s.Release.App]
		if s.Release.Paused || !live.Release.Paused { // a pause holds the sites before the service goes
			live.Release = s.Release
		}
		live.Service = &s
		all[s.Release.App] = live
	}
	delete(all, "")
	return all
}
