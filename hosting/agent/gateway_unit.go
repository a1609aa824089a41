// This file keeps the gateway's service set up on a machine that allows sites, and reports why if
// none runs. It calls the gateway's program for the work. Only the machine's own node does so, and
// a running daemon does not restart a gateway that a person has stopped.

package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	program = "honeyant-gateway"

	gatewayLookPace  = 2 * time.Second
	gatewayRetryPace = 15 * time.Second // between two runs of the program for one fault
	runDeadline      = 5 * time.Minute  // at boot, the gateway's start waits for the daemon's
)

// GatewayUnit is the part of one daemon.
type GatewayUnit struct {
	Reporter *spec.Reporter
	Mounts   func() api.MountsStatus
	// Run is the gateway's command `colony` with these arguments. It returns what is wrong.
	Run func(ctx context.Context, args ...string) *spec.Problem
	// WasOn says that an earlier daemon has set the service up.
	WasOn bool
}

// NewGatewayUnit returns the GatewayUnit of the node in dir.
func NewGatewayUnit(dir string, reporter *spec.Reporter, mounts func() api.MountsStatus) GatewayUnit {
	k := GatewayUnit{Reporter: reporter, Mounts: mounts}
	if filepath.Clean(dir) == dist.NodeDir && !howto.InImage() && dist.Manager() != "" {
		k.Run, k.WasOn = run, dist.GatewayFollows("/")
		return k
	}
	silent := &spec.Problem{Text: "no gateway runs, and no service manager starts one for this node",
		Do: "Run it there under your supervisor: honeyant gateway run --config " + dist.GatewayConfig + " --colony " + dir}
	if howto.InImage() {
		silent = &spec.Problem{Text: "the gateway does not run", Do: "Read why: " + howto.Log(howto.Here)}
	}
	k.Run = func(_ context.Context, args ...string) *spec.Problem {
		if args[0] == "why" {
			return silent
		}
		return nil
	}
	return k
}

// Keep runs until ctx ends. Without consent it only waits.
func (k GatewayUnit) Keep(ctx context.Context) {
	on := k.WasOn
	for {
		allowed, changed := k.Reporter.Allowed()
		if allowed.Sites {
			k.keepOn(ctx, changed)
			on = true
		} else {
			k.Reporter.SetGatewayProblem(nil)
			if on { // if that fails, the gateway still obeys the consent
				on = k.Run(ctx, "off") != nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (k GatewayUnit) keepOn(ctx context.Context, changed <-chan struct{}) {
	var done []string // the arguments of the last set-up that has worked
	var next time.Time
	for {
		args := k.setUp()
		switch ready := slices.Equal(args, done); {
		case ready && k.Reporter.Report().Gateway != nil:
			k.Reporter.SetGatewayProblem(nil)
			next = time.Time{}
		case time.Now().Before(next):
		case ready:
			k.Reporter.SetGatewayProblem(k.Run(ctx, "why"))
			next = time.Now().Add(gatewayRetryPace)
		default:
			problem := k.Run(ctx, args...)
			if problem == nil {
				done = args
			}
			k.Reporter.SetGatewayProblem(problem)
			next = time.Now().Add(gatewayRetryPace)
		}
		select {
		case <-worker.After(gatewayLookPace):
		case <-changed:
			return
		case <-ctx.Done():
			return
		}
	}
}

// setUp also names the mounts that are missing, so that their return needs no restart.
func (k GatewayUnit) setUp() []string {
	mounts := k.Mounts()
	points := slices.Clone(mounts.Mounted)
	for _, m := range mounts.Missing {
		points = append(points, m.Path)
	}
	slices.Sort(points)
	return append([]string{"on"}, points...)
}

func run(ctx context.Context, args ...string) *spec.Problem {
	const install = "Run `honeyant up --allow sites` again for that machine, or install the package " + program + " there."
	path, err := find()
	if err != nil {
		return &spec.Problem{Text: "the program " + program + " is missing", Do: install}
	}
	ctx, cancel := context.WithTimeout(ctx, runDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, append([]string{"colony"}, args...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	var problem *spec.Problem
	exit, ended := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil && json.Unmarshal(out, &problem) == nil:
		return problem
	case ended && exit.ExitCode() == 2 && bytes.Contains(exit.Stderr, []byte(`"colony"`)):
		return &spec.Problem{Text: path + " is too old for the colony's sites", Do: install}
	}
	return &spec.Problem{Text: fmt.Sprintf("%s does not work: %v", path, err), Do: install}
}

// find also looks in $PATH: `up` installs into /usr/local/bin, and a package into /usr/bin.
func find() (string, error) {
	self, _ := os.Executable() // then $PATH must do
	if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), program)); err == nil {
		return path, nil
	}
	return exec.LookPath(program)
}
