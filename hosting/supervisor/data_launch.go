// This file prepares a service's data and images under the guard, which can kill it like the
// command, and then becomes the command. It reads the record anew before each start, and mounts or
// links only the paths named there, since a client could plant others.

package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/shell"
)

const (
	// LaunchArgument is the argument with which this program must call Launch.
	LaunchArgument = "start-service"
	// launchVariable has the launch.
	launchVariable = "HONEYANT_LAUNCH"
)

// launch is what the runner tells Launch.
type launch struct {
	Service
	Program string
	Args    []string
	LowPort bool
	// View and Port are those of a copy.
	View *isolation.View
	Port int

	files *manifest.Manifest // of a Compose application, unless it is read in place
	lone  *compose.AppLine   // of one that has only a Dockerfile
}

// launched is the answer. The descriptors of markMounts come with it.
type launched struct {
	Failure   string
	Unwatched string            // why there are none
	Tags      map[string]string // the names of the images, by their keys in the record
	InPlace   bool              `json:"Older"` // a runner of the release before reads this too
}

// Launch becomes the service's command, or returns why it cannot.
func Launch(ctx context.Context, say func(string)) error {
	var l launch
	if err := errors.Join(json.Unmarshal([]byte(os.Getenv(launchVariable)), &l), os.Unsetenv(launchVariable)); err != nil {
		return errors.New("only honeyant service run starts this")
	}
	l.Call = api.NewClient(l.NodeDir).Call
	l.Say = func(text string) { say(l.Dir + ": " + text) }
	runtime.LockOSThread() // it gets the namespace, and only it survives the exec
	if l.View != nil {
		return l.runCopy(ctx)
	}
	syscall.CloseOnExec(failover.PassedFD)
	err := l.run(ctx)
	if ctx.Err() != nil {
		return nil
	}
	_ = launched{Failure: fmt.Sprintf("%.600s", err)}.send(nil) // the log has it too
	return err
}

func (a launched) send(fds []int) error {
	message, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return unix.Sendmsg(failover.PassedFD, message, unix.UnixRights(fds...), nil, 0)
}

func (l *launch) run(ctx context.Context) error {
	root, err := os.OpenRoot(".")
	if err != nil {
		return err
	}
	defer root.Close()
	_ = spec.Claim{Dir: ".", Use: spec.ForJob}.Mark() // else sites know it by its path alone
	if l.Release.Paused {
		return l.migrate(ctx, root)
	}
	if err := l.prepareRelease(ctx); err != nil {
		return err
	}
	if l.isApp() {
		database.Await(ctx, registry.Client{Call: l.call}, l.Release.App, database.StartPatience, l.Say)
	}
	if l.line() != nil {
		err = l.prepareProject(ctx, root)
	} else {
		err = l.prepareCommand(ctx, root)
	}
	if err != nil {
		return err
	}
	return l.becomeCommand(ctx)
}

func (l *launch) becomeCommand(ctx context.Context) error {
	if err := errors.Join(l.becomeUser(), unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0, 0, 0), ctx.Err()); err != nil {
		return err
	}
	for _, setting := range l.UserEnv {
		name, value, _ := strings.Cut(setting, "=")
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	return fmt.Errorf("cannot run %s: %w", l.Program, syscall.Exec(l.Program, l.Args, os.Environ()))
}

func become(user *syscall.Credential) error {
	if user == nil {
		return nil
	}
	var groups []int
	for _, id := range user.Groups {
		groups = append(groups, int(id))
	}
	return errors.Join(syscall.Setgroups(groups), syscall.Setgid(int(user.Gid)), syscall.Setuid(int(user.Uid)))
}

// begin notes in the record that the service starts here, unless it must not.
func (s *Service) begin(r *spec.DataRecord) error {
	if other, barred := bars(s, r); barred {
		return fmt.Errorf("its data are on the disk of %s", other.Name)
	}
	lack, err := s.checkMoved(r)
	if lack != nil {
		return fmt.Errorf("%s. %s", lack.Text, lack.Do)
	}
	becomeLast(s, r, s.Release)
	r.Version = s.Version
	spec.IncludeWord(&r.Enrolled, s.Self.ID)
	return err
}

// checkMoved compares the record with the directory, which may have been restored or renamed.
// Either way, the command would find the older original.
func (s *Service) checkMoved(r *spec.DataRecord) (*spec.Problem, error) {
	listed := func(key string) bool {
		return slices.ContainsFunc(r.Local, func(i spec.DataItem) bool { return i.Key() == key })
	}
	for _, key := range r.Moved {
		if !listed(key) && !s.holds(key) {
			return &spec.Problem{Text: fmt.Sprintf("%s was moved to %s, which is missing", key, s.Place(key)),
				Do: fmt.Sprintf("Go to a snapshot from after the move, with `honeyant restore %s@SNAPSHOT --yes`. Or start without those data: %s",
					shell.Word(s.Dir), s.step("--abandon", key))}, nil
		}
	}
	names, err := s.names(pathsDir)
	for _, name := range names {
		path, _ := url.QueryUnescape(name) // then it is empty
		if filepath.IsAbs(path) && !slices.Contains(r.Moved, path) && !listed(path) && !spec.KeyWithin(path, r.Ignored...) {
			return &spec.Problem{Text: fmt.Sprintf("%s has data of %s, which were not moved there for this service", s.Place(path), path),
				Do: "Remove it. Or use it: " + s.step("--move-in", path)}, nil
		}
	}
	return nil, err
}

// movedPaths returns the paths whose data are in the colony, parents first.
func (s *Service) movedPaths(r *spec.DataRecord) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(r.Moved)), func(key string) bool {
		item := r.Find(s.Self, key) // the program may have replaced a link by a newer file
		return !filepath.IsAbs(key) || item != nil && item.Path == key && !item.Fixed
	})
}

func (l *launch) prepareCommand(ctx context.Context, root *os.Root) error {
	if l.Release.Copies != 0 {
		return l.enterColonyView(ctx)
	}
	r, err := l.update(ctx, l.begin)
	if err != nil {
		return err
	}
	denied := os.NewSyscallError("unshare", unix.Unshare(unix.CLONE_NEWNS))
	if denied != nil {
		for i := range r.Local {
			r.Local[i].Fixed = true
		}
	}
	if err := l.enterSandbox(ctx); err != nil {
		return err
	}
	r, err = l.moveIn(ctx, root, r)
	if err != nil {
		return err
	}
	for _, path := range l.movedPaths(r) {
		err := denied
		if err == nil {
			err = l.lead(path)
		}
		if err != nil {
			return fmt.Errorf("cannot put %s in the place of %s: %w", l.Place(path), path, err)
		}
	}
	var fds []int
	if denied == nil {
		fds, denied = markMounts(func(point string) bool { return spec.KeyWithin(point, r.Moved...) })
	}
	if denied != nil {
		return launched{Unwatched: denied.Error()}.send(nil)
	}
	return launched{}.send(fds)
}

// lead lets the command find moved data at their old path. It follows no link, by which the
// service's user could cover /etc.
func (s *Service) lead(path string) error {
	info, err := os.Lstat(s.Place(path))
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		return s.link(path)
	}
	from, err := OpenDirectory(s.Place(path), false)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := openLocal(path)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil { // only the command sees it
		return err
	}
	return unix.Mount(proc.Self.FD(int(from.Fd())), proc.Self.FD(int(to.Fd())), "", unix.MS_BIND, "")
}

// link is for a single file. A program could not replace a mounted one, and SQLite would leave its
// journal on the local disk.
func (s *Service) link(path string) error {
	paths, err := OpenDirectory(filepath.Join(s.Dir, pathsDir), false)
	if err != nil {
		return err
	}
	defer paths.Close()
	if s.User != nil {
		if err := paths.Chown(int(s.User.Uid), -1); err != nil {
			return err
		}
	}
	dir, err := openLocal(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	name := filepath.Join(proc.Self.FD(int(dir.Fd())), filepath.Base(path))
	if target, _ := os.Readlink(name); target == s.Place(path) {
		return nil
	}
	err = os.Rename(name, fmt.Sprint(name, ".moved-", time.Now().UnixNano()))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	return os.Symlink(s.Place(path), name)
}

// openLocal gives the directories that it makes to their parent's owner, as in a home.
func openLocal(path string) (*os.File, error) {
	dir, err := OpenDirectory(path, false)
	if !errors.Is(err, os.ErrNotExist) {
		return dir, err
	}
	parent, err := openLocal(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	var info unix.Stat_t
	if err := unix.Fstat(int(parent.Fd()), &info); err != nil {
		return nil, err
	}
	dir, err = OpenDirectory(path, true)
	if err != nil {
		return nil, err
	}
	return dir, dir.Chown(int(info.Uid), int(info.Gid))
}
