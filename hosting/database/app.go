// This file defines the requests that create and restore an application's database on a shared
// server. They run on the server's machine, as its user. Each can be interrupted and repeated, and
// none shows an application an empty or half-loaded database.

package database

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
)

// stepDeadline bounds a request, which may dump and load a large database.
const stepDeadline = 12 * time.Hour

// Step is what a request asks for.
type Step string

// The steps. A restore has Prepare, Switch and Discard. A load has Stage and Seal for Prepare.
const (
	Ensure  Step = "ensure"  // makes what is missing of the database, its user and its walls
	Prepare Step = "prepare" // reads the copy, and changes nothing that the application sees
	Switch  Step = "switch"  // puts what was read in the database's place
	Discard Step = "discard" // removes from the server what Prepare has left
	Stage   Step = "stage"   // makes room for a dump, which MariaDB reads at once
	Seal    Step = "seal"    // makes sure that the dump has loaded, and prints what it has made
	Survey  Step = "survey"  // prints what the database has
	Save    Step = "save"    // writes the rows to a file that a snapshot would lack
	Measure Step = "measure" // prints the Usage of all applications
	Share   Step = "share"   // gives the user its limit, and holds or releases it
)

// Request is one step for one database. It has the password, so it travels on standard input.
type Request struct {
	Step     Step             `json:"step"`
	Database spec.AppDatabase `json:"database"`
	Port     int              `json:"port"`
	RunDir   string           `json:"run_dir"`
	Attempt  string           `json:"attempt,omitempty"` // names a restore and its copy
	Made     bool             `json:"made,omitempty"`    // the server has had the database before

	Hold       bool     `json:"hold,omitempty"`       // for Share
	Extensions []string `json:"extensions,omitempty"` // for Stage: those that the dump makes
	Version    string   `json:"version,omitempty"`    // for Convert
	Snapshot   string   `json:"snapshot,omitempty"`   // for Save, Prepare and Alone
	MayEmpty   bool     `json:"may_empty,omitempty"`  // for Prepare: volatile tables may lose their rows
	// From is for Prepare and Switch: the database in the snapshot, if it is another.
	From *spec.AppDatabase `json:"from,omitempty"`

	In  io.Reader `json:"-"` // what follows the request on standard input
	Out io.Writer `json:"-"`
	// IsWanted may be nil. The sender asks it once the server answers, and an error stops the step.
	IsWanted func() error `json:"-"`
}

// appEngine is what differs between the servers.
type appEngine interface {
	ensure(ctx context.Context) error
	prepare(ctx context.Context) error
	switchOver(ctx context.Context) error
	discard(ctx context.Context) error
	drop(ctx context.Context) error
	stage(ctx context.Context) error
	seal(ctx context.Context) (tableSummary, error)
	summarize(ctx context.Context) (tableSummary, error)
	save(ctx context.Context) error
	// hasVolatile reports whether save has rows to write. It does all else that a snapshot needs.
	hasVolatile(ctx context.Context) (bool, error)
	usage(ctx context.Context) (map[string]Usage, error)
	share(ctx context.Context) error
}

var (
	// These go into SQL, paths and pg_hba.conf as they are.
	plainName     = lazyregexp.New(`^app_[a-z0-9_]{1,32}_[0-9a-f]{8}$`)
	plainPassword = lazyregexp.New(`^[A-Za-z0-9]+$`)
	plainAttempt  = lazyregexp.New(`^[0-9a-f]{8}$`)

	errNotInSnapshot = errors.New("the database was made after that snapshot")
	errNotPrepared   = errors.New("another restore or load of this database has begun meanwhile")
)

// RecipeForApps returns a recipe whose server has a database for each application.
func RecipeForApps(name string) (*Recipe, error) {
	r, err := RecipeNamed(name)
	if err != nil || r.Login == "" {
		return nil, fmt.Errorf("--db %s: choose postgres or mariadb", name)
	}
	return r, nil
}

// newName ends at random. So it is nobody else's, and needs no mark that a crash could leave out.
func newName(app string) string {
	return "app_" + strings.ReplaceAll(app, "-", "_") + "_" + token()
}

func token() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // it never fails
	return fmt.Sprintf("%x", b)
}

// scratchPrefix begins the paths of a database's copies, beside the server's directory.
func scratchPrefix(dir, name string) string { return dir + ScratchInfix + name + "." }

// job is a request on the server's machine.
type job struct {
	Request
	recipe  *Recipe
	name    string // of the database and its user
	dir     string // the server's
	data    string // in dir
	program string // the server
	scratch string // the copy of dir from the snapshot

	startsOn string // what a scratch server has, for errors
}

// Serve carries a request out. It runs as the user of the server, which runs here in dir.
func Serve(ctx context.Context, dir string, r Request) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepDeadline)
	defer cancel()
	if r.Step == Offer || r.Step == Export || r.Step == Convert {
		return serveUpgrade(ctx, dir, r)
	}
	j := &job{Request: r, name: r.Database.Name, dir: dir, startsOn: "the snapshot"}
	j.scratch = scratchPrefix(dir, j.name) + r.Attempt
	named := r.Step == Ensure || r.Step == Measure || r.Step == Share || plainAttempt.MatchString(r.Attempt)
	isPlain := func(j *job) bool {
		return plainName.MatchString(j.name) && plainPassword.MatchString(j.Database.Password)
	}
	if !named || !isPlain(j) || !isPlain(j.original()) {
		return errors.New("the record of the database is damaged")
	}
	j.recipe, err = RecipeForApps(r.Database.Recipe)
	if err != nil {
		return err
	}
	j.program, j.data, err = j.recipe.Installed(ctx, dir)
	if err != nil {
		return err
	}
	var e appEngine = mariaDBApp{j}
	if j.recipe.Name == "postgres" {
		e = postgresApp{j}
	}
	switch r.Step {
	case Measure:
		return j.measure(ctx, e)
	case Survey:
		return j.print(e.summarize(ctx))
	case Save:
		return e.save(ctx)
	}
	return j.change(ctx, e)
}

// change takes the steps that must not overlap for one database.
func (j *job) change(ctx context.Context, e appEngine) error {
	patience := stepDeadline
	if j.Step == Share {
		patience = turnDeadline
	}
	turn, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	release, err := j.lock(turn, j.name)
	if err != nil {
		return err
	}
	defer release()
	switch j.Step {
	case Ensure:
		return e.ensure(ctx)
	case Stage:
		return e.stage(ctx)
	case Seal:
		return j.print(e.seal(ctx))
	case Share:
		return e.share(ctx)
	case Prepare:
		return e.prepare(ctx)
	case Switch:
		return e.switchOver(ctx)
	case Alone:
		return j.serveAlone(ctx, e)
	case Discard:
		return e.discard(ctx)
	case Drop:
		return e.drop(ctx)
	}
	return fmt.Errorf("this machine does not know the step %q; upgrade it", j.Step)
}

func (j *job) print(s tableSummary, err error) error {
	if err != nil || j.Out == nil {
		return err
	}
	return json.NewEncoder(j.Out).Encode(s)
}

// lost says what to do about a database that has gone. create is the statement for an empty one.
func (j *job) lost(create string) error {
	return fmt.Errorf("%s in %s no longer has the database %s. Restore it from a snapshot or a backup. "+
		"To start with an empty one, run this and deploy again: echo %s | honeyant app exec %s",
		j.recipe.Title, j.dir, j.name, shell.Word(create), shell.Word(j.dir))
}

// lock makes the requests to one server take turns at something.
func (j *job) lock(ctx context.Context, subject string) (release func(), _ error) {
	return fsutil.TakeLock(ctx, filepath.Join(j.RunDir, subject))
}
