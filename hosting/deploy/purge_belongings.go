// This file lists what a purge will delete. It leaves out whatever another site, service or
// application needs.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

// Belongings is what Purge removes.
type Belongings struct {
	App       spec.App
	Live      spec.LiveApp
	Releases  []spec.ReleaseRecord
	Jobs      []spec.Job
	Data      *spec.DataRecord
	Snapshots []snapshot.Snapshot
	Schedules []string // their directories
	Leftovers []string // the directories that interrupted restores have left
}

// Belongings needs no lock, and changes nothing. Errors: NotExist.
func (c *Colony) Belongings(ctx context.Context, name string) (_ *Belongings, err error) {
	b, colony := &Belongings{}, c.registry()
	b.App, err = spec.LoadApp(ctx, colony, name)
	if err != nil {
		return nil, err
	}
	var unread [7]error
	b.Releases, unread[0] = spec.ListReleases(ctx, colony, name)
	b.Jobs, unread[1] = registry.ListJSON[spec.Job](ctx, colony, registry.Jobs+name+"/")
	b.Data, unread[2] = spec.LoadData(ctx, colony, spec.AppDir(name))
	b.Leftovers, unread[3] = leftovers(c.Mount, spec.AppDir(name))
	unread[4] = b.findPast(ctx, controller.Patient(c.Call))
	unread[5] = b.findDefinitions(ctx, c)
	unread[6] = b.checkDatabase(ctx, colony)
	return b, errors.Join(unread[:]...)
}

// trees returns the directories that go, from the volume's root.
func (b *Belongings) trees() []string {
	name := b.App.Name
	return append([]string{spec.AppDir(name), farDir(name), spec.StoreDir(name)}, b.Leftovers...)
}

func (b *Belongings) has(path string) bool {
	return slices.ContainsFunc(b.trees(), func(tree string) bool { return controller.Within(path, tree) })
}

func (b *Belongings) findPast(ctx context.Context, call controller.Call) error {
	var snapshots []snapshot.Snapshot
	var schedules []snapshot.Schedule
	if err := errors.Join(snapshot.LsMethod.Query(ctx, call, &snapshots), snapshot.SchedulesMethod.Query(ctx, call, &schedules)); err != nil {
		return err
	}
	ours := regexp.MustCompile(`^app\.` + regexp.QuoteMeta(b.App.Name) + `\.((\d+(\.failed)?|load-[\d-]+)(\.db)?|far)$`)
	for _, s := range snapshots {
		if b.has(s.Path) || ours.MatchString(s.Name) {
			b.Snapshots = append(b.Snapshots, s)
		}
	}
	for _, s := range schedules {
		if b.has(s.Path) {
			spec.IncludeWord(&b.Schedules, s.Path)
		}
	}
	return nil
}

// findDefinitions refuses a directory in which a person has added a site or service by hand.
func (b *Belongings) findDefinitions(ctx context.Context, c *Colony) error {
	sites, unread := registry.ListJSON[spec.Site](ctx, c.registry(), registry.Sites)
	services, err := registry.ListJSON[spec.Service](ctx, c.registry(), registry.Services)
	if err := errors.Join(unread, err); err != nil {
		return err
	}
	name := b.App.Name
	b.Live = spec.GroupByApp(sites, services)[name]
	for _, s := range sites {
		if s.Release.App != name && slices.ContainsFunc(s.Claims(), func(claim spec.Claim) bool { return b.has(claim.Dir) }) {
			return refusal("the site %s serves files of %s. First remove it: honeyant site rm %s", s.Name, name, shell.Word(s.Name))
		}
	}
	for _, s := range services {
		if s.Release.App != name && b.has(s.Path) {
			return refusal("another service has its data among the files of %s. First remove it: honeyant service rm %s", name, shell.Word(c.Mount+s.Path))
		}
	}
	return nil
}

// checkDatabase refuses one that a person has also given to another application, such as a worker.
func (b *Belongings) checkDatabase(ctx context.Context, colony registry.Client) error {
	if b.App.Database == nil {
		return nil
	}
	all, err := spec.ListLiveApps(ctx, colony)
	if err != nil {
		return err
	}
	delete(all, b.App.Name)
	for name, live := range all {
		r, err := spec.LoadRelease(ctx, colony, name, live.Release.Number)
		if err != nil {
			return fmt.Errorf("cannot tell whether %s uses the database of %s: %w", name, b.App.Name, err)
		}
		for variable, value := range r.Env {
			if strings.Contains(value, b.App.Database.Name) {
				return refusal("the variable %s of %s names the database of %s. First change it, or stop that application: honeyant app rm %[2]s", variable, name, b.App.Name)
			}
		}
	}
	return nil
}

// Lines names what goes, and what stays.
func (b *Belongings) Lines(mount string) []string {
	lines := []string{"This removes " + b.App.Name + " for good:"}
	add := func(what string, names ...string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf("  %-10s %s", what, strings.Join(names, ", ")))
		}
	}
	var numbers, jobs, snapshots []string
	variables := map[string]string{}
	for _, r := range b.Releases {
		numbers = append(numbers, fmt.Sprint(r.Number))
		maps.Copy(variables, r.Env)
	}
	for _, j := range b.Jobs {
		jobs = append(jobs, j.Name)
	}
	for _, s := range b.Snapshots {
		snapshots = append(snapshots, s.Name)
	}
	add("sites", siteNames(b.Live)...)
	add("files", mount+spec.AppDir(b.App.Name))
	for _, dir := range b.Leftovers {
		add("files", mount+dir+", which an interrupted restore has left")
	}
	add("releases", numbers...)
	add("images", slices.Sorted(maps.Keys(b.Data.Images))...)
	if db := b.App.Database; db != nil {
		add("database", db.Name+" and its user, in "+mount+db.Server)
	}
	add("jobs", jobs...)
	add("variables", slices.Sorted(maps.Keys(variables))...)
	add("snapshots", snapshots...)
	for _, dir := range b.Schedules {
		add("schedule", "for snapshots of "+mount+dir)
	}
	if len(b.Data.Images) > 0 {
		lines = append(lines, "Docker keeps its own copies of the images on each machine, also as honeyant.invalid/"+b.App.Name+"/*. Remove those with docker rmi.")
	}
	for _, item := range b.Data.Local {
		lines = append(lines, fmt.Sprintf("The disk of %s keeps %s.", item.On.Name, item))
	}
	return append(lines, "The trash, far copies, the nightly snapshots and others of larger directories keep their copies until those expire, and each machine's journal keeps the log.")
}
