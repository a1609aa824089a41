package database

// A server must not open files that another kind of processor or another version has written: an
// older one could misread them, and a newer one would lock the other machines out. The directory
// notes both at its first start, and a machine that differs neither stands by nor starts.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/packages"
)

const (
	// versionDeadline bounds the question for a program's version.
	versionDeadline = time.Minute
	// shownOutput is how many bytes of a failed tool's output an error has.
	shownOutput = 2000
)

// Server is a database on this machine.
type Server struct {
	*Recipe
	Dir      string
	RunDir   string // local, for its socket
	Port     int
	Verifier string

	contents  contents
	settled   bool     // they need not be read again
	installed []string // see engine.programs
	has       string   // their version
	asked     string   // the file that gave it
	synced    bool     // see syncAfterCrash

	confinement attempt
	trial       attempt
}

// Check returns why this machine cannot run the server, or nil. It changes nothing in Dir.
// Once a database has started, it is read no more: a stand-by's leases would slow the server.
func (s *Server) Check(ctx context.Context) *spec.Problem {
	if !s.settled {
		var err error
		s.contents, err = s.inspect(s.Dir)
		failed, unread := errors.AsType[*fs.PathError](err)
		if unread && failed.Path == s.Dir && errors.Is(err, fs.ErrNotExist) {
			return spec.MissingDirectory(s.Dir)
		}
		if unread { // a restore would cost commits
			return &spec.Problem{Text: err.Error(), Do: "If that lasts, run there: honeyant doctor"}
		}
		if err != nil {
			return &spec.Problem{Text: err.Error(), Do: "Restore the whole directory from a snapshot; see: honeyant help databases#running-it"}
		}
	}
	lack := s.checkPrograms(ctx)
	s.settled = lack == nil && s.contents.Login != ""
	if (lack == nil || s.HasNewer()) && os.Geteuid() == 0 { // an upgrade runs its server too
		return cmp.Or(s.extendProfile(ctx, appArmor), lack)
	}
	return lack
}

func (s *Server) checkPrograms(ctx context.Context) *spec.Problem {
	want := s.contents.state
	if want.Arch != "" && want.Arch != runtime.GOARCH {
		return &spec.Problem{Text: fmt.Sprintf("the database is for %s processors, not for %s", want.Arch, runtime.GOARCH), Do: "Use machines with one kind of processor"}
	}
	s.installed = s.programs(cmp.Or(want.Version, os.Getenv(versionVariable)))
	if s.installed == nil {
		return &spec.Problem{Text: s.Title + " is not installed", Do: s.wayTo(want.Version, "", packages.Here().Name)}
	}
	if err := s.askVersion(ctx); err != nil {
		do := "Install its package again there"
		if packages.Here().UsesApt() {
			do = "Run there: " + s.install(want.Version) + " --reinstall"
		}
		return &spec.Problem{Text: err.Error(), Do: do}
	}
	if want.Version != "" && want.Version != s.has {
		do := s.wayTo(want.Version, s.has, packages.Here().Name)
		return &spec.Problem{Text: fmt.Sprintf(needsVersion+"%s %s, and %s is installed", s.Title, want.Version, s.has), Do: do}
	}
	return nil
}

// askVersion runs the server only if its file has changed.
func (s *Server) askVersion(ctx context.Context) error {
	program := s.installed[0]
	info, err := os.Stat(program)
	if err != nil {
		return err
	}
	file := fmt.Sprint(program, info.Size(), info.ModTime().UnixNano())
	if file == s.asked {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, versionDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "--version")
	cmd.Dir = "/"
	out, err := cmd.CombinedOutput()
	found := s.version.FindSubmatch(out)
	if err != nil || found == nil {
		return fmt.Errorf("%s --version does not work: %s", program, complaint(string(out), err))
	}
	s.has, s.asked = string(found[1]), file
	return nil
}

// Prepare brings the directory into the state that the server needs, and returns the server's
// command. The caller must be the only one who can change the directory.
func (s *Server) Prepare(ctx context.Context, say func(string)) ([]string, error) {
	s.settled = false
	lack := s.Check(ctx)
	if lack != nil {
		return nil, fmt.Errorf("%s. %s", lack.Text, lack.Do)
	}
	now := state{Recipe: s.Name, Arch: runtime.GOARCH, Version: s.has, Login: s.contents.Login}
	if s.portable {
		now.Arch = ""
	}
	if err := s.note(now); err != nil {
		return nil, err
	}
	if s.contents.proof == "" {
		say("creating the database")
		if err := s.initialise(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.prepare(s); err != nil {
		return nil, err
	}
	now.Login = fmt.Sprintf("%x", sha256.Sum256([]byte(s.Verifier)))
	if now.Login != s.contents.Login {
		say("setting the password")
		if err := s.admit(ctx, s); err != nil {
			return nil, err
		}
	}
	if err := s.note(now); err != nil {
		return nil, err
	}
	return append([]string{s.installed[0]}, s.arguments(s)...), nil
}

func (s *Server) note(now state) error {
	if now == s.contents.state {
		return nil
	}
	text, err := json.Marshal(now)
	if err != nil {
		return err
	}
	s.contents.state = now
	return replace(s.path(stateFile), string(text)+"\n")
}

// initialise deletes only what an interrupted call has left. No application has ever seen that.
func (s *Server) initialise(ctx context.Context) error {
	staging := s.path(dataDir + unfinished)
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	if err := s.create(ctx, s, staging); err != nil {
		return err
	}
	s.contents.proof = s.proof[0]
	return nil
}

func (s *Server) path(name string) string { return filepath.Join(s.Dir, name) }

// tool runs a program to its end. It has no deadline of its own, since it may have to recover a
// large database; the service's health check bounds the start.
func (s *Server) tool(ctx context.Context, input string, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stdin = s.Dir, strings.NewReader(input)
	cmd.Env = append(cmd.Environ(), OwnTemp(s.RunDir))
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	out = bytes.ReplaceAll(out, []byte(s.Verifier), []byte("..."))
	return fmt.Errorf("%s: %w: %s", filepath.Base(program), err, bytes.TrimSpace(out[max(0, len(out)-shownOutput):]))
}

// OwnTemp returns the variable that keeps a short-lived server out of /tmp. At its start, MariaDB
// deletes the temporary tables that it finds there, also those of a server that runs.
func OwnTemp(dir string) string { return "TMPDIR=" + dir }

// find returns the paths of programs, or nil if one is missing. A login's PATH may lack the
// directories of servers.
func find(names ...string) (paths []string) {
next:
	for _, name := range names {
		for _, dir := range []string{"", "/usr/sbin/", "/usr/libexec/"} {
			if path, err := exec.LookPath(dir + name); err == nil {
				paths = append(paths, path)
				continue next
			}
		}
		return nil
	}
	return paths
}
