package supervisor

// What a start needs is checked long before it: the directory, the program, the user with the same
// ID as elsewhere, and a free port. If another server had that port, applications would reach it in
// the service's place.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
)

// steadyAfter is how long a command without a port must run to count as answering.
const steadyAfter = 2 * time.Second

// Data knows where the service's data and images are, and starts it. See DataWatch.
type Data interface {
	Lacks(ctx context.Context, s *spec.Service) []spec.Problem
	// Brings reports whether a release has a program in one of spec.ProgramDirs, or may build it.
	Brings(ctx context.Context, named spec.Release, program string) (bool, error)
	// Settled reports whether leftover containers may be removed.
	Settled() bool
	Runs() bool
	Describe(*spec.ServiceReport)
}

// Host is this machine.
type Host struct {
	NodeDir string
	Dir     string // of the service
	Mounts  func(context.Context) ([]string, error)
	// CheckSource is forward.CheckSource. It may be nil.
	CheckSource func(context.Context) error
	// Clear ends what has outlived a power cut and may have the port, such as containers.
	Clear   func(context.Context, *spec.Service)
	Data    Data
	Starter []string // see database.StartCheck

	trial   startCheck
	cleared bool
	mounts  []string
	allowed atomic.Bool
	found   bool // the directory, and a program in the colony: the runner watches the former
	server  *database.Server
	since   time.Time // it runs the service

	searched spec.Release // for the program
	brought  bool         // by that release
}

// Allowed implements Machine.
func (h *Host) Allowed() bool {
	consent, err := spec.LoadAllowedRoles(h.NodeDir)
	if err == nil { // a disk that fails withdraws nothing
		h.allowed.Store(consent.Services)
	}
	return h.allowed.Load()
}

// Runs implements Machine.
func (h *Host) Runs() bool {
	switch {
	case !h.Data.Runs():
		h.since = time.Time{}
	case h.since.IsZero():
		h.since = time.Now()
	}
	return !h.since.IsZero()
}

// Describe is for Standby.Describe.
func (h *Host) Describe(ctx context.Context, s *spec.Service, r *spec.ServiceReport) {
	h.Data.Describe(r)
	if r.Preparing {
		h.since = time.Time{}
	}
	if h.server != nil {
		h.try(ctx, s, r)
	}
}

// Answers implements Machine.
func (h *Host) Answers(s *spec.Service) bool {
	switch {
	case h.server != nil:
		return h.server.Answers(failover.Address(s.Port))
	case s.Port != 0:
		return listens(s.Port)
	}
	return !h.since.IsZero() && time.Since(h.since) >= steadyAfter
}

// Lacks implements Machine. It creates a recipe's user, once nothing else is missing.
func (h *Host) Lacks(ctx context.Context, s *spec.Service) (all []spec.Problem) {
	add := func(lack *spec.Problem) {
		if lack != nil {
			all = append(all, *lack)
		}
	}
	if !h.found {
		add(h.checkDirectory(ctx, s))
	}
	if len(all) > 0 {
		return all
	}
	h.found = true
	if s.Recipe == "" {
		add(h.checkProgram(ctx, s))
	} else {
		add(h.checkRecipe(ctx, s))
	}
	data := h.Data.Lacks(ctx, s)
	all = append(all, data...)
	if !h.cleared && h.Data.Settled() && (len(data) > 0 || s.Port != 0 && listens(s.Port)) {
		h.cleared = true
		h.Clear(ctx, s)
	}
	add(h.checkPort(ctx, s))
	add(h.checkForwarding(ctx, s))
	mayUpgrade := h.server != nil && h.server.HasNewer()
	add(checkUser(ctx, s, len(all) == 0 || mayUpgrade))
	h.cleared = h.cleared || len(all) == 0 && h.Data.Settled() // the runner does that from now on
	return all
}

func (h *Host) checkDirectory(ctx context.Context, s *spec.Service) *spec.Problem {
	d, err := OpenDirectory(h.Dir, false)
	if errors.Is(err, os.ErrNotExist) {
		missing := spec.MissingDirectory(h.Dir)
		missing.Do = "If the service is to end, use honeyant service rm. " + missing.Do
		return missing
	}
	if err != nil {
		return &spec.Problem{Text: err.Error(), Do: "Put the directory back, or run: honeyant service rm " + h.Dir}
	}
	_ = d.Close() // it was only opened
	h.mounts, err = h.Mounts(ctx)
	if err != nil {
		return &spec.Problem{Text: err.Error(), Do: "Run there: honeyant doctor"}
	}
	if s.Mount != "" && !slices.Contains(h.mounts, s.Mount) {
		return &spec.Problem{Text: fmt.Sprintf("the command names %s, and the colony is not mounted at that path", s.Mount), Do: "Run there: honeyant mount " + s.Mount}
	}
	if s.Recipe != "" || !h.inColony(s.Command[0]) {
		return nil
	}
	program := AbsoluteCommand(h.Dir, s.Command)[0]
	if _, err := exec.LookPath(program); err != nil {
		return &spec.Problem{Text: fmt.Sprintf("%s cannot be started: %v", program, errors.Unwrap(err)), Do: "Put the program there, and make it executable"}
	}
	return nil
}

// AbsoluteCommand returns a command whose program, if that is like ./app, is found in dir.
func AbsoluteCommand(dir string, command []string) []string {
	if filepath.IsAbs(command[0]) || !strings.Contains(command[0], "/") {
		return command
	}
	return append([]string{filepath.Join(dir, command[0])}, command[1:]...)
}

// inColony reports whether a program lies on a mount. A look at it each pulse would take leases
// from the machine that runs it.
func (h *Host) inColony(program string) bool {
	below := func(mount string) bool { return strings.HasPrefix(program, mount+"/") }
	return strings.Contains(program, "/") && !filepath.IsAbs(program) || slices.ContainsFunc(h.mounts, below)
}

func (h *Host) checkRecipe(ctx context.Context, s *spec.Service) *spec.Problem {
	if h.server == nil {
		r, err := database.RecipeNamed(s.Recipe)
		if err != nil {
			return &spec.Problem{Text: fmt.Sprintf("the installed Honeyant has no recipe %q", s.Recipe), Do: "Upgrade it: honeyant upgrade"}
		}
		h.server = &database.Server{Recipe: r, Dir: h.Dir}
	}
	return h.server.Check(ctx)
}

func (h *Host) checkPort(ctx context.Context, s *spec.Service) *spec.Problem {
	if s.Port == 0 || !listens(s.Port) && !wallWouldCutOff(s) {
		return nil
	}
	containers, _ := compose.AllEndpoints(ctx) // then it counts as any other program
	if lack := publisherOf(s.Port, containers); lack != nil {
		return lack
	}
	lack := &spec.Problem{Text: fmt.Sprintf("another program has the port %d", s.Port), Do: fmt.Sprintf("Stop it there. To find it: ss -ltnp sport = :%d", s.Port)}
	if h.server != nil && h.server.Recipe.Port == s.Port {
		lack.Do = "If that is the package's own server and you do not need it, run there: " + h.server.StopPackage()
	}
	return lack
}

// publisherOf names the Compose project that has a port, or returns nil.
func publisherOf(port int, containers []compose.Endpoint) *spec.Problem {
	hasPort := func(p compose.Published) bool { return p.TCP && int(p.At.Port()) == port }
	for _, c := range containers {
		if c.Dir != "" && slices.ContainsFunc(c.Published, hasPort) {
			return &spec.Problem{Text: fmt.Sprintf("the Compose project in %s publishes the port %d", c.Dir, port),
				Do: "Remove that port from its Compose file, and deploy or restart the project. Its containers reach each other without it"}
		}
	}
	return nil
}

// checkForwarding keeps a service off a machine on which nobody could reach it.
func (h *Host) checkForwarding(ctx context.Context, s *spec.Service) *spec.Problem {
	if s.Port == 0 || h.CheckSource == nil {
		return nil
	}
	if err := h.CheckSource(ctx); err != nil {
		return &spec.Problem{Text: err.Error(), Do: forward.SourceAdvice}
	}
	return nil
}

// listens reports whether connections to a port at 127.0.0.1 would reach a program. It neither
// connects nor listens, so no server logs it and none is kept from its port.
func listens(port int) bool {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // without it, closed connections count too
	return unix.Bind(fd, &unix.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == unix.EADDRINUSE
}

// OpenDirectory opens a directory by an absolute path without symbolic links, since a client of the
// colony could plant one. With create, it makes the missing ones durably.
func OpenDirectory(path string, create bool) (*os.File, error) {
	at, err := os.Open("/")
	for name := range strings.FieldsFuncSeq(path, func(c rune) bool { return c == '/' }) {
		if err != nil {
			break
		}
		parent := at
		at, err = openChild(parent, name, create)
		_ = parent.Close() // it was only opened
	}
	return at, err
}

func openChild(parent *os.File, name string, create bool) (*os.File, error) {
	path := filepath.Join(parent.Name(), name)
	fd, err := unix.Openat(int(parent.Fd()), name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	switch {
	case err == nil:
		return os.NewFile(uintptr(fd), path), nil
	case err == syscall.EINTR:
		return openChild(parent, name, create)
	case err == syscall.ELOOP || err == syscall.ENOTDIR:
		return nil, fmt.Errorf("%s is a symbolic link or a file, not a directory", path)
	case err != syscall.ENOENT || !create:
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := unix.Mkdirat(int(parent.Fd()), name, 0o755); err != nil && err != syscall.EEXIST {
		return nil, fmt.Errorf("cannot create %s: %w", path, err)
	}
	if err := parent.Sync(); err != nil {
		return nil, err
	}
	return openChild(parent, name, false)
}
