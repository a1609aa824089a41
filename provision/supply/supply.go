// Package supply installs the packages that a colony's applications need on this machine. It runs
// only when a person has asked for that over ssh: the daemon never installs anything.
//
// Invariant: it removes no package, and leaves a server alone that the machine had before.
package supply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/internal/host/packages"
)

// item is one need in the terms of Debian and Ubuntu.
type item struct {
	packages []string
	extras   []string // what it needs of the recommended packages, where the distribution has them
	signs    []string // patterns of paths, one of which exists once it is installed
	forSites bool     // else for services
}

func program(name string) []string {
	return []string{"/usr/bin/" + name, "/usr/sbin/" + name, "/usr/local/bin/" + name}
}

// php comes with the extensions that WordPress and Laravel ask for.
var php = item{
	packages: []string{"php-fpm", "php-curl", "php-gd", "php-mbstring", "php-xml", "php-zip"},
	signs:    []string{"/usr/sbin/php-fpm*"},
	forSites: true,
}

var items = map[string]item{
	spec.NeedPHP:       php,
	spec.NeedSharedPHP: php,

	spec.PHPDriver("mariadb"):  {packages: []string{"php-mysql"}, signs: []string{"/usr/lib/php/*/mysqli.so"}, forSites: true},
	spec.PHPDriver("postgres"): {packages: []string{"php-pgsql"}, signs: []string{"/usr/lib/php/*/pgsql.so"}, forSites: true},

	// A machine that has Docker from Docker's own packages must not get the distribution's.
	spec.NeedCompose: {
		packages: []string{"docker.io", "docker-compose"},
		extras:   []string{"docker-cli", "docker-buildx", "apparmor", "ca-certificates", "git", "xz-utils"},
		signs:    program("docker"),
	},

	spec.NeedPip:  {packages: []string{"python3-pip"}, extras: []string{"ca-certificates"}, signs: program("pip3")},
	spec.NeedVenv: {packages: []string{"python3-venv"}, signs: []string{"/usr/lib/python3*/ensurepip/__init__.py"}},

	"mariadb":  {packages: []string{"mariadb-server"}, signs: program("mariadbd")},
	"postgres": {packages: []string{"postgresql"}, signs: []string{"/usr/lib/postgresql/*/bin/postgres"}},
	"redis":    {packages: []string{"redis-server"}, signs: program("redis-server")},
	"python3":  {packages: []string{"python3"}, extras: []string{"ca-certificates"}, signs: program("python3")},
	"node":     {packages: []string{"nodejs"}, extras: []string{"ca-certificates"}, signs: program("node")},
	"npm":      {packages: []string{"npm"}, extras: []string{"git"}, signs: program("npm")},
	"composer": {packages: []string{"composer"}, extras: []string{"ca-certificates", "git", "unzip"}, signs: program("composer")},
	"ruby":     {packages: []string{"ruby"}, signs: program("ruby")},
	"bundle":   {packages: []string{"bundler"}, extras: []string{"build-essential", "ruby-dev"}, signs: program("bundle")},
}

// Machine is the one that this program runs on.
type Machine struct {
	Allowed spec.AllowedRoles

	root   string // of its files
	hasApt bool
	run    func(ctx context.Context, args ...string) (said string, _ error)
}

// Here returns this machine. What its package manager prints goes to log.
func Here(allowed spec.AllowedRoles, log io.Writer) *Machine {
	run := func(ctx context.Context, args ...string) (string, error) {
		var said strings.Builder
		c := exec.CommandContext(ctx, args[0], args[1:]...)
		// needrestart would restart other services, the colony's among them.
		c.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=1", "LANGUAGE=C")
		c.Stdout = io.MultiWriter(log, &said)
		c.Stderr = c.Stdout
		c.Cancel = func() error { return nil } // an interrupted dpkg leaves the machine half configured
		if err := c.Run(); err != nil {
			return said.String(), fmt.Errorf("%s: %w", strings.Join(args, " "), err)
		}
		return said.String(), nil
	}
	return &Machine{Allowed: allowed, root: "/", hasApt: packages.Here().UsesApt(), run: run}
}

// Missing returns the packages that Install would install.
func (m *Machine) Missing(needs []string) ([]string, error) {
	lacking := m.lacks(needs)
	if len(lacking) > 0 && !m.hasApt {
		return nil, errors.New("that works only on Debian and Ubuntu. honeyant status names what this machine lacks")
	}
	return packagesFor(lacking), nil
}

// lacks returns the needs that this machine should meet, and does not. It passes over those of a
// later version.
func (m *Machine) lacks(needs []string) (lacking []string) {
	for _, need := range needs {
		it, known := items[need]
		wanted := it.forSites && m.Allowed.Sites || !it.forSites && m.Allowed.Services
		if known && wanted && len(m.find(it.signs...)) == 0 {
			lacking = append(lacking, need)
		}
	}
	return lacking
}

func (m *Machine) find(patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(filepath.Join(m.root, pattern)) // the patterns are valid
		paths = append(paths, found...)
	}
	return paths
}

func packagesFor(needs []string) (names []string) {
	for _, need := range needs {
		names = append(names, items[need].packages...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Install meets the needs that the machine lacks.
func (m *Machine) Install(ctx context.Context, needs []string) error {
	lacking := m.lacks(needs)
	if len(lacking) == 0 {
		return nil
	}
	if err := m.maskServers(ctx, lacking); err != nil {
		return err
	}
	if err := m.installPackages(ctx, lacking); err != nil {
		return err
	}
	if slices.Contains(lacking, spec.NeedPHP) && !slices.Contains(needs, spec.NeedSharedPHP) {
		return m.disablePHP(ctx)
	}
	return nil
}

// maskServers keeps a package from starting its own database server on the colony's port.
func (m *Machine) maskServers(ctx context.Context, needs []string) error {
	for _, need := range needs {
		r, err := database.RecipeNamed(need)
		if err != nil {
			continue // it is no database
		}
		if _, err := m.run(ctx, append([]string{"systemctl", "mask"}, r.PackageUnits()...)...); err != nil {
			return err
		}
	}
	return nil
}

// disablePHP saves the memory of the FPM that the package has just started.
func (m *Machine) disablePHP(ctx context.Context) error {
	for _, path := range m.find(php.signs...) {
		version := strings.TrimPrefix(filepath.Base(path), "php-fpm")
		if version == "" {
			continue
		}
		if _, err := m.run(ctx, "systemctl", "disable", "--now", "php"+version+"-fpm"); err != nil {
			return err
		}
	}
	return nil
}
