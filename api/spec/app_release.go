// This file defines the record of a release: its files, how to run them, and its environment. An
// application's secrets are only here and in the records of its database and its .env.

package spec

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// AppKind is how an application runs.
type AppKind string

// The kinds. Only the last two have a service.
const (
	StaticApp  AppKind = "static"
	PHPApp     AppKind = "php"
	CommandApp AppKind = "command"
	ComposeApp AppKind = "compose"
)

// AppSpec is the flags of `deploy`. The next deploy has them too.
type AppSpec struct {
	Kind     AppKind  `json:"kind"`
	Sites    []string `json:"sites,omitempty"`
	Public   string   `json:"public,omitempty"` // the directory that a site serves, if not the top
	Port     int      `json:"port,omitempty"`
	Command  []string `json:"command,omitempty"`
	Internal bool     `json:"internal,omitempty"`
	// Dockerfile says that the project is made of that file alone. Its Port is then a free one.
	Dockerfile bool `json:"dockerfile,omitempty" flag:"dockerfile"`
	// AskedPort is --port of a Compose project. Port follows from it and the project's files.
	AskedPort int `json:"asked_port,omitempty"`
	// These three are those of its service.
	PortAccess PortAccess `json:"port_access,omitempty"`
	OpenPorts  PortList   `json:"open_ports,omitempty"`
	AllowFrom  []string   `json:"allow_from,omitempty"`
	// Private is "hide" or "publish". An application from before level 8 has neither.
	Private string `json:"private,omitempty"`
	// DotEnv makes the .env a file of each release.
	DotEnv bool `json:"dot_env,omitempty"`
	// AllVariables gives each container all variables, whatever its Compose file says. InPlace also
	// lets Compose read the application's directory instead of the release. See app_stored.go.
	AllVariables bool `json:"-"`
	InPlace      bool `json:"-"`
	// KeepChanged leaves the files that the application has changed, without a question.
	KeepChanged bool `json:"keep_changed,omitempty"`

	// Copies lets several machines run it at once, from a read-only release. It needs level 9.
	Copies CopyCount `json:"copies,omitempty" flag:"copies"`

	// CopiesOff keeps a lone Dockerfile from its default copy.
	CopiesOff bool `json:"copies_off,omitempty"`

	// Checks are the paths that must work on each of its sites.
	Checks []string `json:"checks,omitempty"`
	// Workers has their command lines, by name.
	Workers map[string]string `json:"workers,omitempty"`
	// Scale says how many of a worker run, if more than one. It needs level 9.
	Scale map[string]int `json:"scale,omitempty"`
	// WorkersOff keeps them from running. No deploy changes it, and it needs level 9.
	WorkersOff bool `json:"workers_off,omitempty"`
	// Procfile says that each deploy reads its command, workers and migration from that file.
	Procfile bool `json:"procfile,omitempty"`

	// Build is the line that makes the release's files from its sources.
	Build     string    `json:"build,omitempty" flag:"build"`
	Migration Migration `json:"migration,omitzero"`

	Options SiteOptions `json:"options,omitzero"`
}

// ReleaseRecord is one version of an application.
type ReleaseRecord struct {
	App      string    `json:"app"`
	Number   int       `json:"number"`
	Previous int       `json:"previous,omitempty"` // the one that was live before it
	Time     time.Time `json:"time"`
	Note     string    `json:"note"` // what it changes, for people
	// Cause is stored from level 9 on. A record that is read always has one.
	Cause ReleaseCause `json:"cause,omitzero"`
	// Unchanged marks a proposed release that is the current one again. Such a one is never stored.
	Unchanged bool `json:"-"`
	// Restored says that it came with earlier data. The snapshots from before it never expire.
	Restored bool `json:"restored,omitempty"`

	// DefaultCopy says that it runs in one copy, for which nobody has asked. It needs level 9.
	DefaultCopy bool `json:"default_copy,omitempty"`

	// Commit is the hash of the commit that `deploy --commit` has taken its files from.
	Commit string `json:"commit,omitempty"`

	// Fronts are the sites whose front page must work, as it did before.
	Fronts []string `json:"fronts,omitempty"`

	// BuildInputs is a sum of all from which its files were built, including its variables.
	BuildInputs string `json:"build_inputs,omitempty"`

	Files string            `json:"files"` // the sum of its manifest
	Spec  AppSpec           `json:"spec"`
	Env   map[string]string `json:"env,omitempty"`
}

// ReleasePrefix begins the keys of an application's releases.
func ReleasePrefix(app string) string { return registry.Releases + app + "/" }

// ReleaseKey is where the registry has one. The keys sort by number.
func ReleaseKey(app string, number int) string {
	return fmt.Sprintf("%s%08d", ReleasePrefix(app), number)
}

// Named returns how definitions name the release.
func (r *ReleaseRecord) Named() Release {
	named := Release{App: r.App, Number: r.Number, Files: r.Files, Copies: r.Spec.Copies}
	if r.DefaultCopy {
		named.Copies = 1
	}
	return named
}

// LoadRelease returns a release. Errors: NotExist.
func LoadRelease(ctx context.Context, colony registry.Client, app string, number int) (ReleaseRecord, error) {
	var r ReleaseRecord
	found, err := get(ctx, colony, ReleaseKey(app, number), &r)
	if err == nil && !found {
		err = honeyant.E("", honeyant.NotExist, "", fmt.Errorf("%s has no release %d; see: honeyant app ls %[1]s", app, number))
	}
	return r, err
}

// ReleaseEnvironment returns the Environment of a stored release.
func ReleaseEnvironment(ctx context.Context, colony registry.Client, named Release) (map[string]string, error) {
	a, err := LoadApp(ctx, colony, named.App)
	if err != nil {
		return nil, err
	}
	r, err := LoadRelease(ctx, colony, named.App, named.Number)
	if err != nil {
		return nil, err
	}
	return r.Environment(&a), nil
}

// Environment returns the variables of the release's programs. A person's own come last.
func (r *ReleaseRecord) Environment(a *App) map[string]string {
	env := a.Database.Variables()
	if r.Spec.Kind == CommandApp && r.Spec.Port != 0 {
		env["PORT"] = strconv.Itoa(r.Spec.Port)
	}
	maps.Copy(env, r.Env)
	return env
}

// CurrentRelease returns the live release of an application, or else its last good one. Errors:
// NotExist.
func CurrentRelease(ctx context.Context, colony registry.Client, name string) (ReleaseRecord, error) {
	a, err := LoadApp(ctx, colony, name)
	if err != nil {
		return ReleaseRecord{}, err
	}
	live, err := ListLiveApps(ctx, colony)
	if err != nil {
		return ReleaseRecord{}, err
	}
	return LoadRelease(ctx, colony, name, cmp.Or(live[name].Release.Number, a.Worked, a.Last))
}
