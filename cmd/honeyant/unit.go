package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/dist"
)

// serviceDir is the directory of the node that the units start.
const serviceDir = "/var/lib/honeyant"

// unitDirs are where systemd looks for units; the first one is for what no package has installed.
var unitDirs = []string{"/etc/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// startHint says how the daemon is started. A service manager that has nothing for it yet gets it.
func startHint(ctx context.Context, o *options) string {
	if o.dir != serviceDir {
		return "Start it: honeyant serve --dir " + o.dir
	}
	if _, err := os.Stat("/run/systemd/system"); err == nil { // sd_booted(3)
		if install(ctx, "systemd", hasUnit("/"), writeUnits, "systemctl", "daemon-reload") {
			return "Start it: systemctl enable --now honeyant"
		}
	} else if _, err := os.Stat("/run/openrc"); err == nil {
		_, err := os.Stat(initScript)
		if install(ctx, "OpenRC", err == nil, writeInitScript, "rc-update", "--update") {
			return "Start it: rc-update add honeyant && rc-service honeyant start"
		}
	}
	return "Start it: honeyant serve"
}

// install writes what a service manager needs to start this program, unless it is there, and tells
// it by a command.
func install(ctx context.Context, manager string, there bool, write func(root, program string) error, tell ...string) bool {
	if there || os.Geteuid() != 0 {
		return there
	}
	program, err := os.Executable()
	if err == nil {
		err = write("/", program)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		err = exec.CommandContext(ctx, tell[0], tell[1:]...).Run()
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "honeyant: the service for %s could not be installed: %v\n", manager, err)
	}
	return err == nil
}

// initScript is where OpenRC looks for services.
const initScript = "/etc/init.d/honeyant"

func writeInitScript(root, program string) error {
	path := filepath.Join(root, initScript)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(strings.ReplaceAll(dist.OpenRC, "/usr/local/bin/honeyant", program)), 0o755)
}

func hasUnit(root string) bool {
	for _, dir := range unitDirs {
		if _, err := os.Lstat(filepath.Join(root, dir, "honeyant.service")); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// writeUnits installs the units for a program that was copied here by hand.
func writeUnits(root, program string) error {
	dir := filepath.Join(root, unitDirs[0])
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, text := range map[string]string{"honeyant.service": dist.Unit, "honeyant-mount@.service": dist.MountUnit} {
		text = strings.ReplaceAll(text, "/usr/local/bin/honeyant", program)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
