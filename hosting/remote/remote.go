// Package remote reads the logs of a service or application, and runs commands as it, from any
// member of the colony. A Client speaks with the Server of the right machine. Its own daemon only
// carries the bytes there.
//
// Invariant: a request names only its Target. The machine that answers checks its own consent, and
// takes user, directory and units from the stored definitions.
package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// Target is an application, or else a service.
type Target struct {
	App  string `json:"app,omitempty"`
	Path string `json:"path,omitempty"` // of the service's directory, from the volume's root
	// Next is a stored release in copies, which need not be live. A migration runs with its files.
	Next int `json:"next,omitempty"`
	// Worker lets a command start before the end of a deploy that migrates, whose trial awaits it.
	Worker bool `json:"-"`
}

func (t Target) String() string { return t.App + t.Path }

// Command is what to run as a Target.
type Command struct {
	Target
	// Args is empty for a shell, or for the prompt of a recipe's database.
	Args      []string `json:"args,omitempty"`
	Container string   `json:"container,omitempty"` // its name in a Compose file
	Login     string   `json:"login,omitempty"`     // see AtDatabase
	Terminal  *Window  `json:"terminal,omitempty"`  // nil: pipes
	// Recipe runs a step of an upgrade on Machine, in the place of all above but Path.
	Recipe  string `json:"recipe,omitempty"`
	Machine string `json:"-"`                  // its name
	OwnUser uint32 `json:"own_user,omitempty"` // of that database, unless it has the recipe's
	// Mark is a NAME=VALUE by which Marked finds its processes in a container. Default: a new one.
	Mark string `json:"-"`
}

// Window describes a terminal.
type Window struct {
	Kind    string `json:"kind,omitempty"` // TERM
	Columns uint16 `json:"columns"`
	Rows    uint16 `json:"rows"`
}

// JobIdentifier is the name under which the jobs of an application write to the journal.
func JobIdentifier(app string) string { return "honeyant-job-" + app }

// request is the first frame of a link. It has one of these.
type request struct {
	Run  *Command  `json:"run,omitempty"`
	Logs *logQuery `json:"logs,omitempty"`
	// Sessions is an application. The outcome's Code counts its open commands.
	Sessions string `json:"sessions,omitempty"`
}

// logQuery asks one machine for its last lines, or for those after a cursor.
type logQuery struct {
	Target
	Lines  int           `json:"lines"`
	Within time.Duration `json:"within_nanoseconds,omitempty"` // an age, since clocks differ
	Until  time.Time     `json:"until,omitzero"`               // as the lines show it; 0.8.0 ignores it
	Cursor string        `json:"cursor,omitempty"`
	Follow bool          `json:"follow,omitempty"`
}

// outcome is the last frame of a link.
type outcome struct {
	Code  int           `json:"code"`
	Error string        `json:"error,omitempty"`
	Kind  honeyant.Kind `json:"kind,omitempty"`
}

// definition is how a Target runs now.
type definition struct {
	spec.Service      // for a site, only its directory, its user and its release
	placed       bool // only one machine can run a command in it; see PlaceOf
}

func failure(kind honeyant.Kind, format string, args ...any) error {
	return honeyant.E("", kind, "", fmt.Errorf(format, args...))
}

func (t Target) define(ctx context.Context, colony registry.Client) (d definition, _ error) {
	if t.App == "" {
		return defineService(ctx, colony, t.Path)
	}
	app, err := spec.LoadApp(ctx, colony, t.App)
	if err != nil {
		return d, err
	}
	if !t.Worker {
		if err := checkNoMigration(ctx, colony, t.App); err != nil {
			return d, err
		}
	}
	all, err := spec.ListLiveApps(ctx, colony)
	live, found := all[t.App]
	switch {
	case t.Next != 0 && !live.RunsAnywhere(): // only a machine knows whether it has the image
		return definition{Service: *live.Service}, nil
	case t.Next != 0:
		return defineStored(ctx, colony, app, t.Next)
	case !found && err != nil:
		return d, err
	case !found && app.Worked == 0 && app.Last != 0:
		return defineStored(ctx, colony, app, app.Last)
	case !found, live.Release.Paused:
		return d, failure(honeyant.NotExist, "%s has no live release now; see: honeyant app ls %[1]s", t.App)
	case live.Service != nil:
		return definition{*live.Service, !live.RunsAnywhere()}, nil
	}
	d.Path = spec.AppDir(t.App)
	d.Release = live.Release
	if id := cmp.Or(live.Sites[0].UID, app.UID); id != 0 { // a static site names none
		d.SetOwnUser(id)
	}
	return d, live.Release.Check()
}

// checkNoMigration keeps out what a failed deploy would undo with its data.
func checkNoMigration(ctx context.Context, colony registry.Client, app string) error {
	migrating, err := spec.IsMigrating(ctx, colony, app)
	if migrating {
		return failure(honeyant.NotPermitted, "a deploy is migrating %s; wait for its end, and try again. To watch: honeyant app logs %[1]s --follow", app)
	}
	return err
}

// defineStored is for a release that no definition names, such as a first one that has failed.
func defineStored(ctx context.Context, colony registry.Client, app spec.App, number int) (d definition, _ error) {
	r, err := spec.LoadRelease(ctx, colony, app.Name, number)
	if err != nil {
		return d, err
	}
	if app.UID == 0 { // a command would run as root, outside any container
		return d, failure(honeyant.NotExist, "%s has no live release now; see: honeyant app ls %[1]s", app.Name)
	}
	d.Path, d.Release = spec.AppDir(app.Name), r.Named()
	d.SetOwnUser(app.UID)
	return d, d.Release.Check()
}

func defineService(ctx context.Context, colony registry.Client, path string) (d definition, _ error) {
	stored, err := colony.Get(ctx, spec.ServiceKey(path))
	if err != nil {
		return d, err
	}
	if stored.Version == 0 {
		return d, failure(honeyant.NotExist, "the colony has no service in %s; see: honeyant service ls", path)
	}
	err = json.Unmarshal(stored.Value, &d.Service)
	d.placed = !spec.LiveApp{Service: &d.Service}.RunsAnywhere()
	return d, err
}

// PlaceOf returns the machine that runs a service, or 0. Among copies it is always the first one,
// so that a job finds what its last run has left in that container.
func PlaceOf(ctx context.Context, colony registry.Client, s *spec.Service) (place honeyant.NodeID, err error) {
	if !s.Release.InCopies() {
		err = spec.ServiceOwnerMethod.Call(ctx, colony.Call, s.Path, &place)
		return place, err
	}
	var board []api.ServiceStatus
	err = api.ServiceListMethod.Query(ctx, colony.Call, &board)
	for _, status := range board {
		if status.Copies == nil {
			continue
		}
		for _, c := range status.Copies.Of(s.Release) {
			id, _ := honeyant.ParseNodeID(c.Node) // the leader has written it
			if c.Answers() && (place == 0 || id < place) {
				place = id
			}
		}
	}
	return place, err
}
