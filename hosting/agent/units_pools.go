// This file runs a separate PHP-FPM for each site that has its own user. Only a checked number and
// checked names from a definition reach FPM's settings. Neither an unreachable colony nor a restart
// of the daemon stops a pool.

package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

// poolPace is how soon a pool follows a change of the machine's PHP.
const poolPace = 10 * time.Second

const poolUnitText = unitMark + ` To change it: systemctl edit honeyant-php@.service
[Unit]
Description=Honeyant: PHP of the user colony-%%i
After=honeyant.service
StartLimitIntervalSec=0

[Service]
# With its own log in syslog, FPM would drop what scripts write to standard error.
ExecStart=%s --nodaemonize --force-stderr -d error_log=syslog --fpm-config %s/%%i.conf
EnvironmentFile=-%[2]s/%%i.env
ExecStopPost=rm -f %[2]s/%%i.sock
Restart=always
RestartSec=2
# FPM then lets running scripts finish.
KillSignal=SIGQUIT
KillMode=mixed
TimeoutStopSec=10
PrivateTmp=yes
Slice=%[3]s
# A site that takes too much loses its own workers.
MemoryMax=50%%
TasksMax=128
OOMScoreAdjust=%[4]d
OOMPolicy=continue
`

const poolText = `; PHP: %[4]s
[global]
error_log = /dev/null
process_control_timeout = 5s

[%[1]s]
user = %[1]s
group = %[1]s
listen = %[2]s
listen.owner = root
listen.group = root
listen.mode = 0600
pm = ondemand
pm.max_children = 5
pm.process_idle_timeout = 5s
catch_workers_output = yes
%[3]s
`

// Pools keeps the FPMs of a machine.
type Pools struct {
	systemd *Systemd
	dir     string // of their settings and sockets
	etc     string
	program func() (string, error)
	ensure  func(ctx context.Context, id uint32) error

	mu      sync.Mutex
	held    []uint32                     // the users of applications, whose gates start their pools
	apps    map[uint32]map[string]string // the environments of those that may run
	unit    string                       // the text that systemd has read
	started map[uint32]string            // the settings with which each runs
}

// NewPools returns those of this machine.
func NewPools(systemd *Systemd) *Pools {
	return &Pools{systemd: systemd, dir: phpfpm.PoolDir, etc: "/etc", program: phpfpm.Program, ensure: spec.EnsureOwnUser,
		started: map[uint32]string{}, apps: map[uint32]map[string]string{}}
}

// Run returns when ctx ends, and leaves the pools running.
func (p *Pools) Run(ctx context.Context, reporter *spec.Reporter, colony registry.Client, log *slog.Logger) {
	for ctx.Err() == nil {
		allowed, changed := reporter.Allowed()
		period, cancel := context.WithCancel(ctx)
		lists := make(chan poolList, 1)
		var follower sync.WaitGroup
		if allowed.Sites {
			_ = os.MkdirAll(p.dir, 0o700) // keep reports what follows
			read := func(ctx context.Context) error { return sendPools(ctx, colony, lists) }
			follower.Go(func() { colony.Follow(period, registry.Sites, read, nil) })
		} else {
			lists <- poolList{}
		}
		p.keepUntil(ctx, changed, lists, log)
		cancel()
		follower.Wait()
	}
}

// keepUntil does nothing before the first list, and returns when the consent changes.
func (p *Pools) keepUntil(ctx context.Context, changed <-chan struct{}, lists <-chan poolList, log *slog.Logger) {
	var wanted poolList
	var again <-chan time.Time
	for {
		select {
		case wanted = <-lists:
		case <-again:
		case <-changed:
			return
		case <-ctx.Done():
			return
		}
		p.mu.Lock()
		p.held = wanted.held
		err := p.keep(ctx, wanted.ids)
		p.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			log.Warn("cannot update the PHP pools of the colony's sites", "error", err)
		}
		again = nil
		if err != nil || len(wanted.ids)+len(wanted.held) > 0 {
			again = time.After(poolPace)
		}
	}
}

// poolList has the users of the colony's PHP sites.
type poolList struct {
	ids  []uint32
	held []uint32 // those of applications
}

func sendPools(ctx context.Context, colony registry.Client, lists chan<- poolList) error {
	entries, err := colony.List(ctx, registry.Sites)
	if err != nil {
		return err
	}
	var l poolList
	for _, e := range entries {
		var s spec.Site
		err := json.Unmarshal(e.Value, &s)
		switch {
		case err != nil, !spec.IsOwnUser(s.UID):
		case s.Release.App != "":
			l.held = append(l.held, s.UID)
		case !slices.Contains(l.ids, s.UID):
			l.ids = append(l.ids, s.UID)
		}
	}
	select {
	case lists <- l:
	case <-ctx.Done():
	}
	return nil
}

func (p *Pools) file(id uint32, kind string) string { return fmt.Sprintf("%s/%d.%s", p.dir, id, kind) }

func poolUnit(id uint32) string { return fmt.Sprint(phpfpm.PoolUnit, id, ".service") }

// keep runs these pools and no others. It leaves the reason for a missing one to the gateway.
func (p *Pools) keep(ctx context.Context, ids []uint32) error {
	isApp := func(id uint32) bool { return slices.Contains(p.held, id) }
	ids = slices.AppendSeq(slices.DeleteFunc(slices.Clone(ids), isApp), maps.Keys(p.apps))
	return errors.Join(p.stopOthers(ctx, slices.Concat(ids, p.held)), p.startAll(ctx, ids))
}

func (p *Pools) startAll(ctx context.Context, ids []uint32) (failures error) {
	if len(ids) == 0 {
		return nil
	}
	installed, lack := p.prepare(ctx)
	extra, _ := os.ReadFile(p.etc + "/honeyant/php-pool.conf") // it is optional
	for _, id := range ids {
		err := lack
		if err == nil {
			names, values := poolEnvironment(p.apps[id])
			err = p.start(ctx, id, fmt.Sprintf(poolText, spec.OwnUserName(id), p.file(id, "sock"), extra, installed)+names, values)
		}
		if err == nil {
			err = os.RemoveAll(p.file(id, "problem"))
		} else {
			err = os.WriteFile(p.file(id, "problem"), []byte(err.Error()), 0o600)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}

// prepare writes the unit. It returns a text that changes with PHP, its extensions and its
// settings: their packages restart only the machine's own FPM.
func (p *Pools) prepare(ctx context.Context) (installed string, _ error) {
	program, err := p.program()
	if err != nil {
		return "", err
	}
	if text := fmt.Sprintf(poolUnitText, quote(program), p.dir, isolation.Slice("%i"), isolation.Score); text != p.unit {
		err := os.WriteFile(filepath.Join(p.systemd.Dir, phpfpm.PoolUnit+".service"), []byte(text), 0o644)
		if err == nil {
			_, err = p.systemd.Systemctl(ctx, "daemon-reload")
		}
		if err != nil {
			return "", err
		}
		p.unit = text
	}
	files := []string{program}
	for _, pattern := range []string{"php/*/fpm/php.ini", "php/*/fpm/conf.d/*", "php.ini", "php.d/*"} {
		found, _ := filepath.Glob(filepath.Join(p.etc, pattern)) // the patterns are valid
		files = append(files, found...)
	}
	var sum int64
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			sum += info.ModTime().UnixMilli()
		}
	}
	return fmt.Sprint(program, " ", sum), nil
}

// start acts once for each text, so that a person can stop a pool.
func (p *Pools) start(ctx context.Context, id uint32, settings, values string) error {
	if p.started[id] == settings {
		return nil
	}
	if err := p.ensure(ctx, id); err != nil {
		return err
	}
	file, verb := p.file(id, "conf"), "start"
	if old, _ := os.ReadFile(file); string(old) != settings || p.started[id] != "" {
		verb = "restart"
		if err := errors.Join(p.writeValues(id, values), os.WriteFile(file, []byte(settings), 0o600)); err != nil {
			return err
		}
	}
	_, err := p.systemd.Systemctl(ctx, verb, "--no-block", "--job-mode=fail", poolUnit(id))
	if err == nil {
		p.started[id] = settings
	}
	return err
}

func (p *Pools) stopOthers(ctx context.Context, ids []uint32) (failures error) {
	files, _ := filepath.Glob(p.dir + "/*.conf") // the pattern is valid
	for _, file := range files {
		number, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(file), ".conf"), 10, 32)
		id := uint32(number)
		if err != nil || slices.Contains(ids, id) {
			continue
		}
		delete(p.started, id)
		_, err = p.systemd.Systemctl(ctx, "stop", "--no-block", poolUnit(id))
		if err == nil {
			err = errors.Join(os.Remove(file), p.writeValues(id, ""))
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
