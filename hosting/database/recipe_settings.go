package database

// This file has the server's program check new settings while the old server still runs. Only a
// clear objection counts: a check that cannot be made never keeps a service from moving.

import (
	"context"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	settingsDeadline = 30 * time.Second
	// endDeadline is how long a program may take to end, once it is told to.
	endDeadline = 20 * time.Second
	noGroup     = 65534
)

// runTool runs a command as the database's user, and returns all its output.
type runTool func(line ...string) (string, error)

// CheckSettings returns why a service's server would refuse the settings in dir, or nil.
func CheckSettings(ctx context.Context, dir string, def *spec.Service) *spec.Problem {
	r, err := RecipeNamed(def.Recipe)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settingsDeadline)
	defer cancel()
	s := &Server{Recipe: r, Dir: dir, Port: def.Port, RunDir: "/run/" + def.Unit()}
	s.contents, err = s.inspect(dir)
	if err != nil || s.contents.proof == "" || s.checkPrograms(ctx) != nil {
		return nil
	}
	return s.checkSettings(ctx, def.UID)
}

func (s *Server) checkSettings(ctx context.Context, uid uint32) *spec.Problem {
	scratch, err := os.MkdirTemp(scratchHome, "honeyant-settings-")
	if err != nil {
		return nil
	}
	defer os.RemoveAll(scratch)
	if err := os.Chown(scratch, int(uid), -1); err != nil {
		return nil
	}
	said := s.objection(s, scratch, func(line ...string) (string, error) {
		out, err := commandOf(ctx, uid, s.Dir, line).CombinedOutput()
		return string(out), err
	})
	if said == "" {
		return nil
	}
	return &spec.Problem{Text: s.Title + " would not start with its settings: " + brief(said),
		Do: "Correct them in " + s.Dir + ", on the machine that runs it"}
}

// commandOf returns a command of a user, in a process group of its own. It speaks English.
func commandOf(ctx context.Context, uid uint32, dir string, line []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.WaitDelay = dir, endDeadline
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if int(uid) == os.Geteuid() {
		return cmd
	}
	gid := noGroup
	if u, err := user.LookupId(strconv.Itoa(int(uid))); err == nil {
		gid, _ = strconv.Atoi(u.Gid) // it is a number on Linux
	}
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uid, Gid: uint32(gid)}
	return cmd
}
