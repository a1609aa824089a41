// This file upgrades a stopped server's data to a newer version; a snapshot is the way back. The
// data are first renamed through a handle of the directory, so an interrupted step leaves nothing
// that a server would start on, and cannot touch a restored directory.

package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/fsutil"
)

// The steps of an upgrade. Of Request.Database they need only the recipe.
const (
	Offer   Step = "offer"   // prints the machine's Versions, and changes nothing
	Export  Step = "export"  // dumps all with the old programs, for a server that needs that
	Convert Step = "convert" // brings the data to Request.Version, and tries them
)

// Versions is what one machine has for a server.
type Versions struct {
	Data   string `json:"data"`   // of the database
	Runs   bool   `json:"runs"`   // it has that version
	Newest string `json:"newest"` // that it has
}

// NeedsExport reports whether only the old programs can read the data.
func (r *Recipe) NeedsExport() bool { return r == postgreSQL }

// upgrade is one step on this machine.
type upgrade struct {
	*job
	root *os.Root
	old  *Server // its programs are there only for Export
	next *Server
}

func serveUpgrade(ctx context.Context, dir string, r Request) error {
	recipe, err := RecipeNamed(r.Database.Recipe)
	if err != nil {
		return err
	}
	u := &upgrade{job: &job{Request: r, recipe: recipe, dir: dir, startsOn: "the data"}, old: &Server{Recipe: recipe, Dir: dir}}
	u.next = &Server{Recipe: recipe, Dir: dir}
	u.next.contents.Version = r.Version
	if r.Step == Offer {
		return u.offer(ctx)
	}
	syscall.Umask(0o077)
	u.root, err = os.OpenRoot(".") // the directory that this process has entered
	if err != nil {
		return err
	}
	defer u.root.Close()
	u.RunDir, err = os.MkdirTemp(scratchHome, "honeyant-upgrade-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(u.RunDir)
	if r.Step == Export {
		return u.exportPostgres(ctx)
	}
	return u.convert(ctx)
}

func (u *upgrade) offer(ctx context.Context) (err error) {
	u.old.contents, err = u.old.inspect(u.dir)
	if err != nil {
		return err
	}
	if u.old.contents.proof == postgresVersionFile {
		return errors.New("a database that was made by hand has its data at the top of its directory; dump them, and load them into a new service")
	}
	v := Versions{Data: u.old.contents.Version, Runs: u.old.checkPrograms(ctx) == nil}
	u.next.contents.Arch = u.old.contents.Arch
	if u.next.checkPrograms(ctx) == nil {
		v.Newest = u.next.has
	}
	return json.NewEncoder(u.Out).Encode(v)
}

func (u *upgrade) convert(ctx context.Context) error {
	lack := u.next.checkPrograms(ctx)
	if lack != nil {
		return errors.New(lack.Text)
	}
	var noted state
	text, err := read(u.root, stateFile)
	if err == nil {
		err = json.Unmarshal(text, &noted)
	}
	if err != nil {
		return err
	}
	u.program = u.next.installed[0]
	switch u.recipe {
	case postgreSQL:
		err = u.convertPostgres(ctx)
	case mariaDB:
		err = u.convertMariaDB(ctx, noted.Version)
	default:
		err = u.tryRedis(ctx)
	}
	if err != nil {
		return err
	}
	noted.Version = u.next.has
	text, _ = json.Marshal(noted) // it has only strings
	return u.write(stateFile, string(text)+"\n")
}

// setAside renames the data, unless they lead out of the snapshot.
func (u *upgrade) setAside(name string) error {
	if err := checkNoLinks(filepath.Join(u.dir, dataDir)); err != nil {
		return err
	}
	if err := u.root.RemoveAll(name); err != nil {
		return err
	}
	return u.rename(dataDir, name)
}

// rename makes a file or a tree durable, and then its new name.
func (u *upgrade) rename(from, to string) error {
	if err := fsutil.SyncTree(filepath.Join(u.dir, from)); err != nil {
		return err
	}
	if err := u.root.Rename(from, to); err != nil {
		return err
	}
	return fsutil.Sync(os.Open(u.dir))
}

func (u *upgrade) write(name, text string) error {
	if err := u.root.WriteFile(name+unfinished, []byte(text), 0o600); err != nil {
		return err
	}
	return u.rename(name+unfinished, name)
}

// tryRedis is all that Redis needs, since it reads the files of each earlier version.
func (u *upgrade) tryRedis(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, recoveryDeadline)
	defer stop()
	server := tool{line: []string{u.program, filepath.Join(u.dir, redisSettings), "--dir", u.dir, "--port", "0", "--unixsocket", u.RunDir + "/socket",
		"--pidfile", "", "--logfile", "", "--loglevel", "notice", "--daemonize", "no"}}
	said := &readyWords{ready: stop}
	cmd := server.command(ctx, nil)
	cmd.Stdout, cmd.Stderr = said, said
	err := cmd.Run()
	if !said.heard {
		return fmt.Errorf("%s does not start on the data: %s", u.recipe.Title, complaint(string(said.text), err))
	}
	return nil
}

// readyWords notices that Redis has loaded its data.
type readyWords struct {
	lastWords
	ready func()
	heard bool
}

func (w *readyWords) Write(p []byte) (int, error) {
	if strings.Contains(string(w.text)+string(p), "Ready to accept connections") {
		w.heard = true
		w.ready()
	}
	return w.lastWords.Write(p)
}
