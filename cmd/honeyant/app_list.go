//go:build linux && !desk

// This file defines `app ls`, which also lists removed applications whose data remain. It prints no
// variable and no password.

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/shell"
)

// listedApp is an application in the output of `app ls`.
type listedApp struct {
	Name      string              `json:"name"`
	Directory string              `json:"directory"`
	Kind      spec.AppKind        `json:"kind,omitempty"`
	State     string              `json:"state"`
	Release   int                 `json:"release,omitempty"` // the live one
	Sites     []string            `json:"sites"`
	Machines  []string            `json:"machines"` // those of its service, or else its gateways
	Database  string              `json:"database,omitempty"`
	Loose     []string            `json:"loose,omitempty"`      // see spec.LooseFlags
	Open      []string            `json:"open,omitempty"`       // see spec.Service.AccessFlags
	Releases  []listedRelease     `json:"releases"`             // the newest first
	PathFlags []string            `json:"path_flags,omitempty"` // as in "--data uploads"
	Jobs      []spec.ListedJob    `json:"jobs,omitempty"`
	Workers   []spec.WorkerStatus `json:"workers,omitempty"` // of the live release

	Copies  *availability.CopySummary `json:"copies,omitempty"`
	Verdict *availability.Verdict     `json:"verdict,omitempty"` // of one that is live
	// Stuck is why the colony cannot finish its removal for now.
	Stuck  string                 `json:"stuck,omitempty"`
	Faults []deploy.UnableMachine `json:"faults,omitempty"`
	// Migration is one that is under way, or has failed.
	Migration *spec.MigrationReport `json:"migration,omitempty"`

	copies *spec.Copies
}

type listedRelease struct {
	Number int       `json:"number"`
	Time   time.Time `json:"time"`
	Note   string    `json:"note"`
	Commit string    `json:"commit,omitempty"`
	Undone bool      `json:"undone,omitempty"` // it was taken back, or never went live
}

func appList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [NAME]", Short: "List the applications, or one with its releases", Args: cobra.MaximumNArgs(1),
		Long:    "If NAME is the directory of a service, this command does the same as honeyant service ls.",
		Example: "  honeyant app ls\n  honeyant app ls shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), cmp.Or(args...)
			if strings.Contains(name, "/") {
				return serviceList(o).RunE(cmd, nil)
			}
			all, plain, err := listApps(ctx, o.client().Call, name)
			switch {
			case err != nil:
				return err
			case o.json:
				return command.PrintJSON(os.Stdout, map[string]any{"applications": all, "services": plain})
			case name != "":
				showApp(&all[0])
				showReplaced(os.Stdout, &all[0])
				showStuck(os.Stdout, &all[0])
				showMigrationReport(os.Stdout, all[0].Migration)
			default:
				showApps(all, plain)
				for _, l := range all {
					showOpen(&l)
					showCopies(os.Stdout, l.Name, l.copies, false)
					showDenial(os.Stdout, l.Name, l.Verdict)
					showFaults(os.Stdout, l.Name, l.Faults)
					showReplaced(os.Stdout, &l)
					showStuck(os.Stdout, &l)
					showMigrationReport(os.Stdout, l.Migration)
				}
				for _, s := range plain {
					showDenial(os.Stdout, s.Path, s.Verdict)
				}
			}
			return nil
		},
	}
}

func appNames(ctx context.Context, o *options) (names []string) {
	all, _ := registry.ListJSON[spec.App](ctx, registry.Client{Call: o.client().Call}, registry.Apps) // then there is nothing to offer
	for _, a := range all {
		names = append(names, a.Name)
	}
	return names
}

// listApps returns all, or the one with a name. It also returns the services of no application.
func listApps(ctx context.Context, call daemonCall, name string) (all []listedApp, plain []deploy.ListedService, _ error) {
	colony := registry.Client{Call: call}
	known, err := registry.ListJSON[spec.App](ctx, colony, registry.Apps)
	if name != "" {
		known = []spec.App{{}}
		known[0], err = spec.LoadApp(ctx, colony, name)
	}
	if err != nil {
		return nil, nil, err
	}
	v, err := deploy.SurveyServices(ctx, call, "")
	if err != nil {
		return nil, nil, err
	}
	sites, err := siteClient{call: call}.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	v.AskVerdicts(ctx, call)
	live, _ := spec.ListLiveApps(ctx, colony) // the lists above have told of damage
	migrations, err := spec.ListMigrations(ctx, colony, live, time.Now())
	if err != nil {
		return nil, nil, err
	}
	all = []listedApp{}
	look, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	for _, a := range known {
		releases, err := spec.ListReleases(ctx, colony, a.Name)
		if err != nil {
			return nil, nil, err
		}
		l := describeApp(a, releases, sites, v)
		l.noteReplaced(look, v.Mount, a, releases)
		l.noteMigration(migrations)
		if err := l.noteRemoval(ctx, call); err != nil {
			return nil, nil, err
		}
		l.Jobs, err = spec.ListJobs(ctx, colony, a.Name)
		if err != nil {
			return nil, nil, err
		}
		if l.Kind == spec.StaticApp && a.UID == 0 && len(l.Jobs) > 0 {
			l.Loose = append(l.Loose, "--root-jobs")
		}
		l.Workers, err = listWorkers(ctx, colony, live[a.Name].Release)
		if err != nil {
			return nil, nil, err
		}
		if i := slices.IndexFunc(releases, func(r spec.ReleaseRecord) bool { return r.Number == l.Release }); i >= 0 {
			l.Workers = append(l.Workers, offWorkers(&releases[i])...)
		}
		all = append(all, l)
	}
	return all, slices.DeleteFunc(v.All(), func(s deploy.ListedService) bool {
		return name != "" || s.Definition != nil && s.Definition.Release.App != ""
	}), nil
}

func listWorkers(ctx context.Context, colony registry.Client, live spec.Release) ([]spec.WorkerStatus, error) {
	if live.App == "" {
		return nil, nil
	}
	now, err := spec.LeaderTime(ctx, colony)
	if err != nil {
		return nil, err
	}
	return spec.ListWorkers(ctx, colony, live, now)
}

func describeApp(a spec.App, releases []spec.ReleaseRecord, sites []storedSite, v *deploy.ServiceOverview) listedApp {
	dir := spec.AppDir(a.Name)
	l := listedApp{Name: a.Name, Directory: v.Mount + dir, State: deploy.Stopped, Sites: []string{}, Machines: []string{}, Releases: []listedRelease{}}
	if a.Database != nil {
		l.Database = a.Database.Recipe
	}
	l.PathFlags = pathFlags(a)
	gateways := slices.DeleteFunc(slices.Clone(v.Machines), func(m spec.Machine) bool { return !m.Report.Allowed.Sites })
	served := true
	for _, s := range sites {
		if s.Release.App == a.Name {
			l.Sites = append(l.Sites, s.Name)
			l.Release, l.State = s.Release.Number, failover.Running
			l.Machines = append([]string{}, stateOf(s.Site, s.entry.Version, gateways).ServedBy...)
			served = served && len(l.Machines) > 0
		}
	}
	if s := v.Service(dir); s.Definition != nil && s.Definition.Release.App == a.Name {
		l.Release, l.State, l.Machines = s.Definition.Release.Number, s.State, strings.Fields(s.Name)
		l.Faults, l.Open = s.Faults, s.Definition.AccessFlags(v.Mount)
		l.copies, l.Copies = s.Copies, availability.SumUpCopies(s.Copies)
	}
	if l.Copies != nil {
		l.Machines = l.Copies.Serving
		// The gateways go on serving while they load the sites of the next release.
		served = served || l.copies.Served != l.copies.Live
	}
	l.Verdict = v.Status.Applications.Verdicts[a.Name]
	down := l.Verdict != nil && l.Verdict.State == availability.Down
	if l.State == failover.Running && (down || !served) {
		l.State = "not served"
	}
	if l.State == failover.Running && len(l.Faults) > 0 {
		l.State = "failing"
	}
	stayed := cmp.Or(l.Release, a.Worked) // the newest that has, among those still to be listed
	for _, r := range slices.Backward(releases) {
		l.Kind = r.Spec.ShownKind()
		if r.Number == cmp.Or(l.Release, a.Worked) {
			l.Loose = spec.LooseFlags(&a, &r.Spec)
		}
		l.Releases = append(l.Releases, listedRelease{r.Number, r.Time, r.Note, r.Commit, r.Number > stayed})
		if r.Number <= stayed {
			stayed = r.Previous
		}
	}
	return l
}

// pathFlags returns those that the colony remembers for each deploy.
func pathFlags(a spec.App) (flags []string) {
	for _, name := range a.Roles.Data {
		flags = append(flags, "--data "+shell.Word(name))
	}
	for _, name := range a.Roles.Code {
		flags = append(flags, "--code "+shell.Word(name))
	}
	for _, line := range a.Exclude {
		flag := "--exclude "
		if included, found := strings.CutPrefix(line, "!"); found {
			flag, line = "--include ", included
		}
		flags = append(flags, flag+shell.Word(line))
	}
	return flags
}

func showApps(all []listedApp, plain []deploy.ListedService) {
	var rows [][]string
	for _, l := range all {
		number := ""
		if l.Release != 0 {
			number = fmt.Sprint(l.Release)
		}
		rows = append(rows, []string{l.Name, string(l.Kind), number, withCopies(l.State, l.Copies), strings.Join(l.Machines, ", "), strings.Join(l.Sites, ", ")})
		for _, w := range l.Workers {
			rows = append(rows, []string{l.Name + "/" + w.Name, "worker", number, string(w.State), w.Machine, ""})
		}
	}
	for _, s := range plain {
		rows = append(rows, []string{s.Path, cmp.Or(s.Recipe, "service"), "", s.State, s.Name, s.Address})
	}
	if len(rows) == 0 {
		fmt.Println("The colony has no application. To add one: honeyant deploy ./shop --site shop.example.org")
		return
	}
	command.PrintTable(os.Stdout, []string{"name", "kind", "release", "state", "on", "address"}, rows)
}

func showOpen(l *listedApp) {
	if len(l.Open) > 0 {
		fmt.Println(command.Clean(l.Name + " has " + strings.Join(l.Open, " ")))
	}
}

func showApp(l *listedApp) {
	showApps([]listedApp{*l}, nil)
	command.Printf(os.Stdout, "\nIts files are in %s.\n", l.Directory)
	if l.Database != "" {
		command.Printf(os.Stdout, "It has a database of %s.\n", l.Database)
	}
	showOpen(l)
	if len(l.PathFlags) > 0 {
		command.Printf(os.Stdout, "Its deploys remember these paths: %s\n", strings.Join(l.PathFlags, " "))
	}
	if len(l.Loose) > 0 {
		command.Printf(os.Stdout, "It runs with %s. To end that, deploy with %s=false.\n", spec.Listed(l.Loose), strings.Join(l.Loose, "=false "))
	}
	for _, w := range l.Workers {
		if w.Why.Text != "" {
			command.Printf(os.Stdout, "Its worker %s: %s\n", w.Name, strings.TrimSpace(w.Why.Text+" "+w.Why.Do))
		}
	}
	if l.Release != 0 {
		showCopies(os.Stdout, l.Name, l.copies, true)
		showVerdict(os.Stdout, l.Verdict)
		showFaults(os.Stdout, l.Name, l.Faults)
	}
	var rows [][]string
	columns := []string{"release", "time", "changes"}
	if slices.ContainsFunc(l.Releases, func(r listedRelease) bool { return r.Commit != "" }) {
		columns = append(columns, "commit")
	}
	for _, r := range l.Releases {
		number := fmt.Sprint(r.Number)
		if r.Number == l.Release {
			number += " (live)"
		} else if m := l.Migration; m != nil && m.Release == r.Number {
			number += " (see below)"
		} else if r.Undone && r.Number > l.Release { // its deploy may still be under way
			number += " (not live)"
		} else if r.Undone {
			number += " (undone)"
		}
		rows = append(rows, []string{number, r.Time.Local().Format("2006-01-02 15:04"), r.Note, fmt.Sprintf("%.7s", r.Commit)}[:len(columns)])
	}
	if len(rows) > 0 {
		fmt.Println()
		command.PrintTable(os.Stdout, columns, rows)
	}
	if len(l.Jobs) > 0 {
		fmt.Println()
		showJobs(os.Stdout, l.Jobs)
	}
}
