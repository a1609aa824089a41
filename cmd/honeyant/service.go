//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/parse"
)

func newService(o *options) *cobra.Command {
	c := &cobra.Command{Use: "service", Short: "Run databases and other services that survive their machine"}
	c.AddCommand(serviceAdd(o), serviceList(o), servicePassword(o), serviceRestart(o), serviceUpgrade(o), serviceHandOver(o), serviceRehearse(o), serviceRemove(o), serviceRun(o), serviceData(o))
	return c
}

func serviceList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "Show where each service runs, and which machines stand by", Args: cobra.NoArgs,
		Long:    "Also says what the other machines lack, and reports a command that was killed in the last hour, that forks, or that keeps exiting.",
		Example: "  honeyant service ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			v, err := deploy.SurveyLeader(cmd.Context(), o.client().Call, "")
			if v == nil {
				return err
			}
			if len(v.Defined) > 0 && err == nil { // they know nothing of `honeyant run`
				err = v.AskMachines(cmd.Context(), o.client().Call)
				v.AskVerdicts(cmd.Context(), o.client().Call)
			}
			// A client may not read the definitions.
			if err != nil && exitCode(err) != command.Refused {
				command.PrintText(os.Stderr, "Warning: ", "this list may be incomplete: "+honeyant.Plain(err))
			}
			for _, text := range v.ForwardingFaults() {
				command.PrintText(os.Stderr, "Warning: ", text)
			}
			return o.showServices(v.All(), "No service. Add one, such as: honeyant service add "+cmp.Or(v.Mount, "/srv/colony")+"/db --recipe mariadb")
		},
	}
}

func (o *options) services(ctx context.Context) (all []api.ServiceStatus, err error) {
	err = api.ServiceLsMethod.Query(ctx, o.client().Call, &all)
	return all, err
}

func (o *options) showServices(all []deploy.ListedService, none string) error {
	if o.json {
		return command.PrintJSON(os.Stdout, append([]deploy.ListedService{}, all...))
	}
	if len(all) == 0 {
		fmt.Println(none)
		return nil
	}
	showServiceTable(os.Stdout, all)
	return nil
}

func showServiceTable(w io.Writer, all []deploy.ListedService) {
	header := []string{"directory", "state", "machine", "standing by"}
	if slices.ContainsFunc(all, func(s deploy.ListedService) bool { return s.Definition != nil }) {
		header = append(header, "address", "user", "runs")
	}
	var rows [][]string
	for _, s := range all {
		what := cmp.Or(s.Recipe, strings.Join(s.Command, " "), "(honeyant run)")
		user := "-"
		if s.Definition != nil {
			user = s.Definition.UserName()
		}
		row := []string{s.Path, serviceState(&s.ServiceStatus), cmp.Or(s.Name, "none"), cmp.Or(standbyText(&s.ServiceStatus), command.Paint(w, command.Bad, "none")), cmp.Or(s.Address, "-"), user, what}
		if s.Copies != nil {
			copy(row[1:], copiesCells(&s.ServiceStatus))
		}
		rows = append(rows, row[:len(header)])
	}
	command.PrintWideTable(w, header, rows, "runs")
	showOpenings(w, all)
	for _, s := range all {
		showCopies(w, s.Path, s.Copies, false)
		showDenial(w, s.Path, s.Verdict)
		showProblems(w, &s.ServiceStatus)
		showFailures(w, &s.ServiceStatus)
		showFaults(w, s.Path, s.Faults)
		showLocalData(w, &s)
		showUnable(w, s.Path, slices.DeleteFunc(slices.Clone(s.Unable), func(u deploy.UnableMachine) bool { return u.Unwilling && len(s.Standby) > 0 }))
	}
}

// standbyText marks the machines that do not count.
func standbyText(s *api.ServiceStatus) string {
	var all []string
	for _, machine := range s.Standby {
		mark := deploy.BoardRun(s).Mark(machine)
		if s.Verdict != nil {
			mark = s.Verdict.Marks[machine]
		}
		if mark != "" {
			machine += " (" + mark + ")"
		}
		all = append(all, machine)
	}
	return strings.Join(all, ", ")
}

// showVerdict prints the leader's words. nil means that it has given none.
func showVerdict(w io.Writer, v *availability.Verdict) {
	v = cmp.Or(v, availability.Unjudged())
	command.PrintText(w, "", v.Text)
	if v.Do != "" {
		fmt.Fprintln(w, " ", command.Clean(v.Do)) // a command must stay on one line
	}
}

// showDenial follows a table, if the leader promises nothing for one of its rows.
func showDenial(w io.Writer, name string, v *availability.Verdict) {
	if v != nil && v.CanLose == 0 {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), name+": "+v.Text)
		fmt.Fprintln(w, " ", command.Clean(v.Do))
	}
}

// showFailures leaves it to a service's problems to tell of a failure everywhere.
func showFailures(w io.Writer, s *api.ServiceStatus) {
	var all []deploy.UnableMachine
	for _, f := range s.Failed {
		if s.Proven && slices.Contains(s.Standby, f.Machine) {
			do := "Mend that there, and try again: " + deploy.BoardRun(s).Rehearsal()
			all = append(all, deploy.UnableMachine{Machine: f.Machine, Problem: spec.Problem{Text: f.Cause, Do: do}})
		}
	}
	showUnable(w, s.Path, all)
}

func showFaults(w io.Writer, name string, all []deploy.UnableMachine) {
	for _, f := range all {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), fmt.Sprintf("%s, on %s: %s", name, f.Machine, f.Text))
		command.PrintText(w, "  ", "What to do: "+f.Do)
	}
}

func showLocalData(w io.Writer, s *deploy.ListedService) {
	for _, l := range s.LocalData {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), fmt.Sprintf("%s keeps data outside the colony, on %s: %s.", s.Path, l.Machine, l.Text))
		fmt.Fprintln(w, " ", command.Clean(l.Do))
	}
}

func showProblems(w io.Writer, s *api.ServiceStatus) {
	for _, p := range s.Problems {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), fmt.Sprintf("%s, at %s: %s", s.Path, p.At.Local().Format(time.TimeOnly), p.Text))
		command.PrintText(w, "  ", "What to do: "+p.Do)
	}
}

var problemWords = map[string]string{failover.Killed: "was killed", failover.Forked: "forks", failover.Exits: "keeps exiting", failover.Hangs: "hangs",
	failover.Unreached: "cut off", failover.Settings: "bad settings"}

// serviceState adds the problems, since a command that keeps exiting is running now and then.
func serviceState(s *api.ServiceStatus) string {
	words := []string{s.State}
	for _, p := range s.Problems {
		words = append(words, cmp.Or(problemWords[p.Kind], p.Kind))
	}
	return strings.Join(words, ", ")
}

// statusServices is how many services status lists.
const statusServices = 10

func showServiceLines(w io.Writer, all []api.ServiceStatus) {
	for _, s := range all[:min(len(all), statusServices)] {
		if c := availability.SumUpCopies(s.Copies); c != nil {
			console.Line(w, "service", "%s: %s", s.Path, c.Text)
			continue
		}
		where := ""
		if s.Name != "" {
			where = " on " + s.Name
		}
		console.Line(w, "service", "%s%s: %s; standing by: %s", s.Path, where, serviceState(&s), cmp.Or(standbyText(&s), "none"))
	}
	if more := len(all) - statusServices; more > 0 {
		console.Line(w, "", "and %d more (honeyant service ls)", more)
	}
}

func serviceHandOver(o *options) *cobra.Command {
	var to string
	c := &cobra.Command{
		Use: "handover [DIR]", Short: "Move a service to a machine that stands by", Args: cobra.MaximumNArgs(1),
		Long: "Stops the command with its stop signal, and waits until another machine has started it. " +
			"Without DIR, it moves all services that run on this machine. The old machine then stands by. " +
			"A recipe's server goes on if its settings would keep the next one from starting.\n\n" +
			"Exits with 1 if a command had to be killed, although its service has moved.",
		Example: "  honeyant service handover\n  honeyant service handover /srv/colony/app --to n2",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := o.servicesToMove(cmd.Context(), args)
			var kills []error // they do not hold up the other services
			for i := 0; err == nil && i < len(all); i++ {
				old := all[i]
				err = o.checkMove(cmd.Context(), &old)
				if err != nil {
					break
				}
				all[i], err = deploy.HandOver(cmd.Context(), o.client().Call, old, to)
				if p := deploy.NewProblem(&old, &all[i], failover.Killed); p != nil {
					kills = append(kills, fmt.Errorf("%s was not stopped cleanly. %s %s", old.Path, p.Text, p.Do))
				}
			}
			if err = errors.Join(append(kills, err)...); err != nil {
				return err
			}
			var moved []deploy.ListedService
			for _, s := range all {
				moved = append(moved, deploy.ListedService{ServiceStatus: s})
			}
			return o.showServices(moved, "No service runs on this machine.")
		},
	}
	c.Flags().StringVar(&to, "to", "", "name or ID of the next machine (default: the best that stands by)")
	return c
}

func (o *options) servicesToMove(ctx context.Context, args []string) ([]api.ServiceStatus, error) {
	all, err := o.services(ctx)
	if err != nil || len(args) == 0 {
		return slices.DeleteFunc(all, func(s api.ServiceStatus) bool { return !s.Here || s.Copies != nil }), err
	}
	path, err := serviceDirectory(args[0])
	if err != nil {
		return nil, err
	}
	place, err := failover.Find(ctx, o.client(), path)
	if err != nil { // status names a service from the volume's root
		inVolume := failover.ServiceFindMethod.Call(ctx, o.client().Call, api.OwnerRequest{Path: parse.EscapePath(args[0]), InVolume: true}, &place)
		if inVolume == nil && strings.HasPrefix(args[0], "/") {
			err = nil
		}
	}
	for _, s := range all {
		if s.Copies != nil && err == nil && spec.AppDir(s.Copies.Live.App) == place.Path {
			return nil, command.Usagef("%s runs in copies, which do not move: another machine starts one if one fails. "+
				"To try it on every machine, deploy it with --copies all", s.Copies.Live.App)
		}
	}
	all = slices.DeleteFunc(all, func(s api.ServiceStatus) bool { return s.Inode != uint64(place.Dir) || s.Node == "" })
	if err == nil && len(all) == 0 {
		err = command.Usagef("%s: no service runs there; see: honeyant service ls", path)
	}
	return all, withDirectoryHint(ctx, o.client().Call, args[0], err)
}
