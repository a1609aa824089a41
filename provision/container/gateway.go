package container

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	gatewayProgram = "honeyant-gateway"
	// gatewayDir is in the node's directory. The image's /etc/honeyant is a symlink to it.
	gatewayDir = "gateway"
	// caddyfileMark begins a Caddyfile that no person has written.
	caddyfileMark = "# The container writes this file at each start."

	checkDeadline = time.Minute      // for the gateway to check its configuration
	drainDeadline = 15 * time.Second // for it to finish its requests
)

// gateway serves root by S3 and as a drive. Without sites there is none.
type gateway struct {
	sites                []string
	root, user, password string
}

var (
	siteName = lazyregexp.New(`^(https?://)?([\pL\d][\pL\d.-]*|\[[\da-fA-F:.]+\])?(:\d+)?$`)
	// Both are an S3 key too.
	userName = lazyregexp.New(`^[\w.-]+$`)
	password = lazyregexp.New(`^[!-9;-~]{12,72}$`)
)

func (g *gateway) check(f *faults) {
	if len(g.sites) == 0 {
		return
	}
	for _, site := range g.sites {
		if !siteName.MatchString(site) || strings.HasSuffix(site, "/") {
			f.add("site", "%q is no name of a site; write :8080, files.example.org or 10.0.0.1:8443", site)
		}
	}
	if g.root == "" || strings.ContainsAny(g.root, "{\\\n") {
		f.add("mount", `S3 and the drive need a mount, such as /srv/colony, without { or \ in its path`)
	}
	if !userName.MatchString(g.user) {
		f.add("user", "S3 and the drive need a name of letters, digits, dots and dashes")
	}
	if !password.MatchString(g.password) {
		f.add("password", "S3 and the drive need one of 12 to 72 ASCII characters, without spaces and colons")
	}
}

// addresses returns where the sites listen.
func (g *gateway) addresses() (all []string) {
	for _, site := range g.sites {
		switch parts := siteName.FindStringSubmatch(site); {
		case parts[3] != "":
			all = append(all, parts[3])
		case parts[1] == "http://":
			all = append(all, ":80")
		default:
			all = append(all, ":443")
		}
	}
	return all
}

// caddyfile keeps the certificates in the colony, so that every machine can answer for a name.
func (g *gateway) caddyfile() []byte {
	return fmt.Appendf(nil, caddyfileMark+` Add other sites with: honeyant gateway add
{
	storage honeyant
	skip_install_trust
}

%s {
	s3 %q {
		pass_unsigned
	}
	dav %[2]q {
		admins %q
	}
}
`, strings.Join(g.sites, ", "), g.root, g.user)
}

// validate asks the gateway whether it would take the configuration.
func (g *gateway) validate(ctx context.Context) error {
	if len(g.sites) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "honeyant-check-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	// The mount is not there yet, or it waits for this daemon.
	trial, file := gateway{sites: g.sites, root: dir, user: g.user}, filepath.Join(dir, "Caddyfile")
	if err := os.WriteFile(file, trial.caddyfile(), 0o600); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, checkDeadline)
	defer cancel()
	out, err := gatewayCommand(ctx, dir, "reload", "--check", "--config", file).CombinedOutput()
	if lines := strings.Split(strings.TrimSpace(string(out)), "\n"); err != nil && len(out) > 0 {
		return errors.New(lines[len(lines)-1])
	}
	return err
}

func (g *gateway) store(dir string) error {
	file := filepath.Join(dir, filepath.Base(dist.GatewayConfig))
	if len(g.sites) == 0 {
		// A gateway that runs for the colony's sites would serve the former ones.
		if text, _ := os.ReadFile(file); bytes.HasPrefix(text, []byte(caddyfileMark)) {
			return os.Remove(file)
		}
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	logins := filepath.Join(dir, filepath.Base(users.DefaultFile(0, nil)))
	return errors.Join(config.WriteFile(file, g.caddyfile(), 0o644),
		users.Set(logins, g.user, g.password), users.SetS3Key(logins, g.user, g.user, g.password))
}

func gatewayCommand(ctx context.Context, home string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, gatewayProgram, args...)
	c.Env = append(os.Environ(), "XDG_DATA_HOME="+home, "XDG_CONFIG_HOME="+home)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(syscall.SIGTERM) }, drainDeadline
	return c
}

// RunGateway runs the gateway, once there is one, and restarts it when it fails. It returns when
// ctx has ended and the requests are finished, or when somebody has stopped the gateway.
func (s *Settings) RunGateway(ctx context.Context, log *slog.Logger) {
	for pause := firstPause; s.awaitSites(ctx) == nil; pause = wait.Next(pause, firstPause, longestPause) {
		c := gatewayCommand(ctx, filepath.Join(s.place.Dir, gatewayDir), "run", "--config", dist.GatewayConfig)
		c.Args = append(c.Args, "--colony", s.place.Dir)
		c.Stdout, c.Stderr = os.Stdout, os.Stderr
		began := time.Now()
		err := c.Run()
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(began) > longestPause {
			pause = firstPause
		}
		if pause > firstPause {
			s.gatewayFailed.Store(new(time.Now()))
		}
		log.Error("the gateway has failed", "error", err, "retry", pause)
		_ = wait.For(ctx, pause) // awaitSites sees the end too
	}
}

// awaitSites returns when there is something to serve. `node allow` may give the consent later.
func (s *Settings) awaitSites(ctx context.Context) error {
	if len(s.gateway.sites) > 0 {
		return s.awaitMount(ctx)
	}
	await(ctx, func() bool {
		consent, _ := spec.LoadAllowedRoles(s.place.Dir) // the daemon logs the error
		return consent.Sites
	})
	return ctx.Err()
}

// awaitMount keeps the gateway from storing objects in the bare directory.
func (s *Settings) awaitMount(ctx context.Context) error {
	daemon := api.NewClient(s.place.Dir)
	for pause := lookPace; ; pause = wait.Next(pause, lookPace, firstPause) {
		var m api.MountsStatus
		if api.MountsMethod.Query(ctx, daemon.Call, &m) == nil && slices.Contains(m.Mounted, s.mount) {
			return nil
		}
		if err := wait.For(ctx, pause); err != nil {
			return err
		}
	}
}
