// This file finds the programs that closing a directory would stop, since nobody may be watching
// the upgrade. It only reads, by calls that the previous release knows too.

package convert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// searchDeadline bounds the walk of one directory. What it has not found by then does not count.
const searchDeadline = 30 * time.Second

// bindsWhole matches a bind of a Compose project's own directory.
var bindsWhole = lazyregexp.New(`(?m)[\s"'\[](\.|\$\{?PWD\}?)/?:|source:\s*["']?(\.|\$\{?PWD\}?)/?["']?\s*($|[,}#])`)

// whyOpen says why a wall cannot close, or why its PHP sites cannot have their own user, or is "".
func whyOpen(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	checks := []func(context.Context, Colony, *controller.Wall) (string, error){namedByProgram}
	switch {
	case w.SharesUser():
		checks = append(checks, unfitForPool, linksToSharedFiles)
	case len(w.Services) > 0:
		checks = append(checks, neededByOwnPrograms)
	case len(w.Sites) == 0:
		checks = append(checks, exported)
	}
	for _, check := range checks {
		why, err := check(ctx, c, w)
		if why != "" || err != nil {
			return why, err
		}
	}
	return "", nil
}

// namedByProgram looks for the directory in what tells the programs outside it how to run. A
// command of root enters it in any case.
func namedByProgram(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	texts, err := programTexts(ctx, c)
	names := regexp.MustCompile(fmt.Sprintf(`(%s|\.\./%s)($|[^\w.-])`, regexp.QuoteMeta(c.Mount+w.Path), regexp.QuoteMeta(path.Base(w.Path))))
	for _, dir := range slices.Sorted(maps.Keys(texts)) {
		if !controller.Within(dir, w.Path) && names.MatchString(texts[dir]) {
			return "the program in " + c.Mount + dir + " uses it", err
		}
	}
	return "", err
}

// programTexts returns commands, Compose files and variables, by their programs' directories.
func programTexts(ctx context.Context, c Colony) (map[string]string, error) {
	texts := map[string]string{}
	services, err := registry.ListJSON[spec.Service](ctx, c.Registry(), registry.Services)
	if err != nil {
		return nil, err
	}
	for _, s := range services {
		if s.UID != 0 || hasContainers(s) {
			texts[s.Path] = strings.Join(s.Command, "\n") + "\n" + composeText(c.Mount+s.Path, s)
		}
	}
	live, err := spec.ListLiveApps(ctx, c.Registry())
	if err != nil {
		return nil, err
	}
	for name, app := range live {
		r, err := spec.LoadRelease(ctx, c.Registry(), name, app.Release.Number)
		if err != nil {
			return nil, err
		}
		jobs, err := registry.ListJSON[spec.Job](ctx, c.Registry(), registry.Jobs+name+"/")
		if err != nil {
			return nil, err
		}
		if r.Spec.Kind != spec.StaticApp {
			texts[spec.AppDir(name)] += fmt.Sprintln(r.Env, r.Spec.Workers, jobs)
		}
	}
	return texts, nil
}

func hasContainers(s spec.Service) bool {
	return len(s.Command) > 0 && compose.Of(s.Path, s.Command).Docker
}

// composeText joins the YAML files and the .env at the top of a project's directory.
func composeText(dir string, s spec.Service) (all string) {
	if !hasContainers(s) {
		return ""
	}
	entries, _ := os.ReadDir(dir) // then the service cannot run
	for _, e := range entries {
		info, err := e.Info()
		isInput := slices.Contains([]string{".yml", ".yaml", source.EnvFile}, path.Ext(e.Name()))
		if err == nil && isInput && info.Mode().IsRegular() && info.Size() <= source.MaxComposeBytes {
			text, _ := os.ReadFile(filepath.Join(dir, e.Name())) // the same
			all += string(text) + "\n"
		}
	}
	return all
}

// neededByOwnPrograms is for a service of root, whose programs may run as any user.
func neededByOwnPrograms(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	e, err := c.Registry().Get(ctx, spec.ServiceKey(w.Path))
	var s spec.Service
	if err != nil || json.Unmarshal(e.Value, &s) != nil || s.UID != 0 || s.Release.App != "" {
		return "", err
	}
	dir := c.Mount + w.Path
	if hasContainers(s) {
		text := " " + strings.Join(s.Command, " ") + "\n" + composeText(dir, s)
		if bindsWhole.MatchString(text) || strings.Contains(text, dir+":") {
			return "a container binds all of it", nil
		}
		return "", nil
	}
	search, cancel := context.WithTimeout(ctx, searchDeadline)
	defer cancel()
	name, owner, err := spec.ForeignFile(search, dir, func(owner uint32) bool { return owner == w.Owner })
	if name != "" {
		return fmt.Sprintf("its service runs as root, and may hand work to the user %d, who owns %s", owner, name), nil
	}
	return "", unlessLate(search, err)
}

func unlessLate(search context.Context, err error) error {
	if errors.Is(search.Err(), context.DeadlineExceeded) {
		return nil
	}
	return err
}

// exported asks the machines that answer.
func exported(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	var byMachine map[string][]api.ExportStatus
	if err := api.ColonyExportsMethod.Query(ctx, c.Call, &byMachine); err != nil && !errors.Is(err, honeyant.Unsupported) {
		return "", err
	}
	for _, e := range slices.Concat(slices.Collect(maps.Values(byMachine))...) {
		inVolume, isKnown := strings.CutPrefix(e.Path+"/", c.Mount+"/")
		if e.Protocol == "nfs" && e.Name != "" {
			inVolume, isKnown = e.Name, true
		}
		dir := path.Join("/", inVolume)
		overlaps := controller.Within(dir, w.Path) || controller.Within(w.Path, dir)
		if isKnown && overlaps || !isKnown && strings.Contains(e.Path+"/", w.Path+"/") { // it has another mount point
			return fmt.Sprintf("%s serves %s", strings.ToUpper(e.Protocol), e.Path), nil
		}
	}
	return "", nil
}

func unfitForPool(ctx context.Context, c Colony, w *controller.Wall) (string, error) {
	if !w.Needs(controller.GiveUser) {
		return "it is not clear which directory is the site's alone. See: honeyant walls ls", nil
	}
	gateways, err := controller.Gateways(ctx, c.Call)
	for _, m := range gateways {
		if m.Report.NoPools {
			return "systemd does not run the daemon on " + m.Label(), nil
		}
	}
	return "", err
}

// linksToSharedFiles finds uploads beside a site, whose loss the front page would not show.
func linksToSharedFiles(ctx context.Context, c Colony, w *controller.Wall) (why string, _ error) {
	search, cancel := context.WithTimeout(ctx, searchDeadline)
	defer cancel()
	top := controller.Actual(c.Mount, w.Path)
	err := filepath.WalkDir(top, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.Type() != fs.ModeSymlink {
			return search.Err()
		}
		target, _ := filepath.EvalSymlinks(name) // then Stat fails
		info, err := os.Stat(target)
		if err != nil || controller.Within(target, top) || !spec.IsWebUser(spec.OwnerOf(info)) {
			return search.Err()
		}
		why = fmt.Sprintf("%s leads to %s, which that user owns", name, target)
		return fs.SkipAll
	})
	return why, unlessLate(search, err)
}
