// This file refuses definitions that conflict, in whichever order they are added; the gateway runs
// as root, so modes would not protect them. No site may cover a database server's directory, or
// publish a whole drive or service unasked. No drive may let its users change code. No two services
// may share a directory or a port.

package controller

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// definition is a site or a service. The other one is zero.
type definition struct {
	key     string
	site    spec.Site
	service spec.Service
}

func define(key string, value []byte) definition {
	if strings.HasPrefix(key, registry.Services) {
		return definition{key: key, service: decode[spec.Service](value)}
	}
	return definition{key: key, site: decode[spec.Site](value)}
}

// Within reports whether a path is dir or lies in it. "" is no path.
func Within(path, dir string) bool {
	rest, found := strings.CutPrefix(path, strings.TrimSuffix(dir, "/"))
	return path != "" && dir != "" && found && (rest == "" || rest[0] == '/')
}

// rules judges definitions for one request.
type rules struct {
	mount   string
	actual  map[string]string
	missing map[string]bool // from actual, so that no verdict counts
}

func (r *rules) resolve(dir string) string {
	found, ok := r.actual[dir]
	if !ok {
		r.missing[dir] = true
	}
	return found
}

// covers reports whether inner is outer or lies in it, also through symlinks.
func (r *rules) covers(outer, inner string) bool {
	return outer != "" && inner != "" && (Within(inner, outer) || Within(r.resolve(inner), r.resolve(outer)))
}

// conflict says why a new definition cannot stand beside another one.
func (r *rules) conflict(fresh, other *definition) error {
	if fresh.key == other.key {
		return nil
	}
	return cmp.Or(
		r.siteAndService(&fresh.site, &other.service), r.siteAndService(&other.site, &fresh.service),
		r.driveAndPHP(&fresh.site, &other.site), r.driveAndPHP(&other.site, &fresh.site),
		r.sameDirectory(&fresh.site, other), r.sameDirectory(&other.site, fresh),
		r.serviceAndApp(&fresh.service, &other.site), r.serviceAndApp(&other.service, &fresh.site),
		r.services(&fresh.service, &other.service), redirects(&fresh.site, &other.site))
}

func redirects(s, other *spec.Site) error {
	if s.RedirectsTo(other.Name) && other.RedirectsTo(s.Name) {
		return invalid("%s and %s would redirect to each other; let one of them serve the site", s.Name, other.Name)
	}
	return nil
}

// siteAndService leaves an application free to have its pages or media in its own directory.
func (r *rules) siteAndService(s *spec.Site, service *spec.Service) error {
	for _, dir := range []string{s.Dav, s.S3, s.SFTP, s.Root, s.PHP} {
		holds, inside := r.covers(dir, service.Path), r.covers(service.Path, dir)
		if service.Recipe != "" && (holds || inside) || holds && s.HasLogins() {
			return invalid("%s serves %s, and would give away the files of the service %s. Keep them in directories side by side, such as %[4]s/files and %[4]s/db",
				s.Name, path.Join(r.mount, dir), r.mount+service.Path, r.mount)
		}
		if inside && isAllData(strings.TrimPrefix(r.resolve(dir), r.resolve(service.Path))) {
			return invalid("%s serves %s, and would give away the data of the service. Name only what is public, such as %s/.service/volumes/media",
				s.Name, path.Join(r.mount, dir), r.mount+service.Path)
		}
	}
	return nil
}

// claims returns the definition's directories, and its name for people.
func (d *definition) claims() (_ []spec.Claim, whose string) {
	if d.service.Path != "" {
		return []spec.Claim{d.service.Claim()}, "a service"
	}
	return d.site.Claims(), d.site.Name
}

// sameDirectory refuses a static or PHP site at the very directory of a drive or a service.
func (r *rules) sameDirectory(s *spec.Site, other *definition) error {
	if s.Root+s.PHP == "" || s.Release.App != "" && s.Release.App == other.app() {
		return nil
	}
	own := s.Claims()[0]
	theirs, whose := other.claims()
	for _, c := range theirs {
		if !own.GivesAway(c.Use) || !r.covers(own.Dir, c.Dir) || !r.covers(c.Dir, own.Dir) {
			continue
		}
		dir := path.Join(r.mount, c.Dir)
		advice := fmt.Sprintf("Serve a subdirectory, such as %s/public, or add %s with --expose others", dir, s.Name)
		if own.Deployed {
			advice = "Choose another directory for " + whose
		}
		return invalid("%s would publish all files of %s in %s. %s", s.Name, whose, dir, advice)
	}
	return nil
}

// isAllData reports whether a path from a service's directory has all its volumes or moved paths.
func isAllData(dir string) bool { return dir == "/.service" || path.Dir(dir) == "/.service" }

func (r *rules) driveAndPHP(drive, php *spec.Site) error {
	for _, dir := range drive.Writable() {
		if r.covers(dir, php.PHP) || r.covers(php.PHP, dir) {
			return invalid("the users of %s could put their own code into the PHP site %s, and all gateways would run it. Keep them in directories side by side, such as %[3]s/files and %[3]s/www",
				drive.Name, php.Name, r.mount)
		}
	}
	return nil
}

func (r *rules) services(s, other *spec.Service) error {
	switch {
	case Within(s.Path, other.Path), Within(other.Path, s.Path):
		return invalid("%s is a service, and one service cannot lie inside another; choose a directory beside it", r.mount+other.Path)
	case s.SharesPort(*other):
		return invalid("--port %d: the service %s has the port %d, and the address %s; choose another", s.Port, r.mount+other.Path, other.Port, other.LocalAddress())
	}
	return nil
}

// check judges the whole set as it would be after the steps. A conflict that it has already is only
// a warning, so that those definitions can still be changed.
func (r *rules) check(b *registryState, steps []step) (warnings []string, refused error) {
	all := b.after(steps)
	stored := func(key string) *definition { return new(define(key, b.entries[key].Value)) }
	for _, s := range steps {
		fresh := define(s.Key, s.After)
		warnings = append(warnings, r.wholeColony(&fresh.site)...)
		for i := range all {
			other := &all[i]
			err := r.conflict(&fresh, other)
			switch {
			case err == nil:
				warnings = append(warnings, r.overlaps(&fresh.site, other)...)
				warnings = append(warnings, r.overlaps(&other.site, &fresh)...)
			case sameReach(&fresh.site, &stored(s.Key).site) && r.conflict(stored(s.Key), stored(other.key)) != nil:
				warnings = append(warnings, honeyant.Plain(err)+".")
			default:
				refused = cmp.Or(refused, err) // it goes on, to find all that is missing
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(warnings))), refused
}

func sameReach(a, b *spec.Site) bool {
	return a.Root == b.Root && a.PHP == b.PHP && slices.Equal(a.Writable(), b.Writable())
}

func (r *rules) wholeColony(s *spec.Site) []string {
	if !slices.ContainsFunc(s.Writable(), func(dir string) bool { return r.covers(dir, "/") }) {
		return nil
	}
	return []string{fmt.Sprintf("Users of %s can read and change all files in the colony, so it can have no service or PHP site. Serve a subdirectory, such as %s/files.", s.Name, r.mount)}
}

// overlaps says what a site without logins hides of another definition.
func (r *rules) overlaps(s *spec.Site, other *definition) (warnings []string) {
	if s.Root+s.PHP == "" {
		return nil
	}
	own := s.Claims()[0]
	theirs, whose := other.claims()
	for _, c := range theirs {
		if c.Use == spec.ForPages || c.Use == spec.ForOpenDrive || !r.covers(own.Dir, c.Dir) {
			continue
		}
		dir := path.Join(r.mount, c.Dir)
		hides := own.LeavesOut(c.Use) && !r.covers(c.Dir, own.Dir)
		switch {
		case hides && c.Use == own.Use:
			warnings = append(warnings, fmt.Sprintf("%s hides %s, the directory of %s, if that has another owner.", s.Name, dir, whose))
		case hides:
			warnings = append(warnings, fmt.Sprintf("%s hides %s, the directory of %s. To publish it, add %[1]s with --expose others.", s.Name, dir, whose))
		case c.Use == spec.ForPHP:
		case !own.Others && !Within(c.Dir, own.Dir) && r.resolve(own.Dir) != path.Join(r.resolve("/"), own.Dir):
			warnings = append(warnings, fmt.Sprintf("A symlink leads %s to %s, the directory of %s. It is served only with --expose others.", s.Name, dir, whose))
		}
	}
	return warnings
}

// blocks says why a change could no longer be taken back after the steps.
func (r *rules) blocks(steps []step, t *pendingChange) error {
	var fresh []definition
	for _, s := range steps {
		if s.Write {
			fresh = append(fresh, define(s.Key, s.After))
		}
	}
	for _, earlier := range t.Steps {
		if t.Keep || !earlier.reversible() || slices.ContainsFunc(steps, func(s step) bool { return s.Key == earlier.Key }) {
			continue
		}
		before := define(earlier.Key, earlier.Before)
		for i := range fresh {
			if err := r.conflict(&fresh[i], &before); err != nil {
				return err
			}
		}
	}
	return nil
}
