// This file defines a parcel, the stream that carries a deploy to a member through one command's
// input and output. The receiver greets, the sender sends the Request, the receiver names the files
// that it lacks, and the sender sends those. The rest of the output is for the person. Secrets
// travel in this stream, never on a command line.

package source

import (
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// These begin the receiver's own lines. A login script may print others.
const (
	greeting   = "honeyant-parcel 1"
	wantPrefix = "honeyant-parcel wants "
	// takesCheckout follows the greeting of a receiver that knows Request.Checkout.
	takesCheckout = " checkout"
	// takesNamed follows the greeting of a receiver that keeps the sites and flags left out.
	takesNamed = " named"
)

// The values of Request.Changed.
const (
	Keep    = "keep"
	Replace = "replace"
)

// The values of Request.Private.
const (
	Hide    = "hide"
	Publish = "publish"
)

// Request is what a person has asked for. A zero field leaves what the application has.
type Request struct {
	Name   string `json:"name,omitempty"`
	Source string `json:"source"` // the directory's absolute path

	// Sites are added to the application's names. Named lists the given flags that adjust them.
	Sites    []string         `json:"sites,omitempty"`
	Internal bool             `json:"internal,omitempty"`
	Options  spec.SiteOptions `json:"options,omitzero"`
	Named    spec.Named       `json:"named,omitempty"`

	PHP      bool     `json:"php,omitempty"`
	Public   string   `json:"public,omitempty"`
	Private  string   `json:"private,omitempty"`
	Port     int      `json:"port,omitempty"`
	Command  []string `json:"command,omitempty"`
	Database string   `json:"database,omitempty"`

	UseProcfile bool `json:"use_procfile,omitempty"`
	UseCompose  bool `json:"use_compose,omitempty"`

	UseDockerfile bool `json:"use_dockerfile,omitempty"`
	// MayChoose says that the sender can ask a person how the directory runs. See Way.
	MayChoose bool `json:"may_choose,omitempty"`

	// OpenPort says whether other machines may reach the ports: the OpenPorts, or else all.
	OpenPort  *bool         `json:"open_port,omitempty"`
	OpenPorts spec.PortList `json:"open_ports,omitempty"`
	AllowFrom []string      `json:"allow_from,omitempty"` // as typed; an empty name stands for none

	Checks []string `json:"checks,omitempty"` // an empty path stands for none

	Copies *spec.CopyCount `json:"copies,omitempty"`

	// Build is the line of a build, or "" to have none.
	Build *string `json:"build,omitempty"`
	// Migrate is the line of a migration, or "" to have none. MigrateIn is its container.
	Migrate   *string `json:"migrate,omitempty"`
	MigrateIn string  `json:"migrate_in,omitempty"`
	// MigrateLive lets the migration run beside the copies.
	MigrateLive *bool `json:"migrate_live,omitempty"`
	// Workers has command lines by name. An empty one removes that worker.
	Workers map[string]string `json:"workers,omitempty"`
	Scale   map[string]int    `json:"scale,omitempty"` // see spec.AppSpec

	// Compose has the files of such a project by their names, which are needed before all others.
	Compose map[string][]byte `json:"compose,omitempty"`

	Env map[string]string `json:"env,omitempty"`
	// EnvFile is where Env comes from. Pack makes that a path of the manifest, or "".
	EnvFile string `json:"env_file,omitempty"`

	// KeepDotEnv says whether the .env is to be a file of the release.
	KeepDotEnv *bool `json:"keep_dot_env,omitempty"`

	// These change the settings of the same names, unless they are nil.
	SharedTmp    *bool `json:"shared_tmp,omitempty"`
	AllVariables *bool `json:"all_variables,omitempty"`
	InPlace      *bool `json:"in_place,omitempty"`
	RootJobs     *bool `json:"root_jobs,omitempty"`

	Data    []string `json:"data,omitempty"` // see spec.PathRoles
	Code    []string `json:"code,omitempty"`
	Exclude []string `json:"exclude,omitempty"` // lines as in a .gitignore
	Include []string `json:"include,omitempty"` // the same

	// MayAnswer says that the sender can ask its person about ignored paths.
	MayAnswer bool `json:"may_answer,omitempty"`

	DryRun  bool           `json:"dry_run,omitempty"`
	Changed string         `json:"changed,omitempty"`
	Trial   *time.Duration `json:"trial_nanoseconds,omitempty"`

	// WantsEntrances is set by the sender, if the receiver knows it. See Entrance.
	WantsEntrances bool `json:"wants_entrances,omitempty"`
	// Heartbeats is set by the sender, if the receiver knows it. They follow the files then.
	Heartbeats bool `json:"heartbeats,omitempty"`

	// Commit is the hash of the commit that has all the files, if they are no working directory's.
	Commit   string `json:"commit,omitempty"`
	unpacked *Commit
	// Settings tells which of the flags come from the SettingsFile. It is nil without one.
	Settings *Chosen `json:"settings,omitempty"`

	Manifest *manifest.Manifest `json:"manifest"`
	Checkout Checkout           `json:"checkout"`

	// Warn gets what the sender itself has to say. It may be nil.
	Warn func(string) `json:"-"`
}
