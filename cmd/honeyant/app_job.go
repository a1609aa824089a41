//go:build linux && !desk

// This file defines `app job`. Its commands only store and read records; the daemons start the
// runs.

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/shell"
)

// announcedRuns is how many due times `job add` names.
const announcedRuns = 3

func appJob(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "job", Short: "Run an application's commands on a schedule, once in the colony",
		Long:    "A job has its application's user, directory and environment, and never runs twice at a time. See: honeyant help cron",
		Example: "  honeyant app job add shop mail --schedule '*/5 * * * *' -- ./send-mail\n  honeyant app job ls",
	}
	c.AddCommand(appJobAdd(o), appJobList(o), appJobRun(o), appJobStart(o), appJobStop(o), appJobRemove(o))
	return c
}

func jobID(args []string) (spec.JobID, error) {
	id := spec.JobID{App: args[0], Name: args[1]}
	if err := id.Check(); err != nil {
		return id, command.Usage(err)
	}
	return id, nil
}

func appJobAdd(o *options) *cobra.Command {
	var j spec.Job
	c := &cobra.Command{
		Use: "add NAME JOB --schedule CRON -- COMMAND...", Short: "Add a scheduled job, or change one", Args: cobra.MinimumNArgs(3),
		Long: "The schedule has cron's five fields, or is a word such as @daily. Its times are UTC, unless the schedule begins with CRON_TZ=ZONE. " +
			"The command gets no shell; for one, write: sh -c 'LINE'",
		Example: "  honeyant app job add blog cron --schedule '*/5 * * * *' -- php wp-cron.php\n" +
			"  honeyant app job add shop report --schedule 'CRON_TZ=Europe/Berlin 30 6 * * mon' -- ./report",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.ArgsLenAtDash() != 2 || j.Schedule == "" {
				return command.Usagef("write: honeyant app job add NAME JOB --schedule '0 3 * * *' -- COMMAND")
			}
			j.Command = args[2:]
			j.JobID, err = jobID(args)
			if err != nil {
				return err
			}
			return addJob(cmd.Context(), o, j)
		},
	}
	c.Flags().StringVar(&j.Schedule, "schedule", "", "when the job runs, as for cron, such as '0 3 * * *' or @hourly")
	c.Flags().StringVar(&j.Container, "container", "", "the service of the Compose file in which the job runs (default: the service behind the site)")
	return c
}

func addJob(ctx context.Context, o *options, j spec.Job) error {
	j.Schedule = strings.Join(strings.Fields(j.Schedule), " ")
	when, err := spec.ParseSchedule(j.Schedule)
	if err != nil {
		return command.Usagef("%w. Write minute, hour, day, month and weekday in quotes, such as '0 3 * * *'; see: honeyant help cron", err)
	}
	if err := j.CheckCommand(); err != nil {
		return command.Usage(err)
	}
	colony := registry.Client{Call: o.client().Call}
	if _, err := spec.LoadApp(ctx, colony, j.App); err != nil {
		return err
	}
	if err := spec.AddJob(ctx, colony, j); err != nil {
		return err
	}
	var next []time.Time
	for t := time.Now(); len(next) < announcedRuns; next = append(next, t) {
		t = when.Next(t)
	}
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]any{"done": true, "next": next})
	}
	fmt.Printf("The %s runs next at:\n", j.Words())
	for _, t := range next {
		fmt.Println("  " + t.In(when.Zone()).Format("Mon 2006-01-02 15:04 MST"))
	}
	fmt.Println(adviceOnJob(ctx, colony, j.JobID))
	return nil
}

// adviceOnJob says what keeps a job from running, or else how to try it.
func adviceOnJob(ctx context.Context, colony registry.Client, id spec.JobID) string {
	live, unlisted := spec.ListLiveApps(ctx, colony)
	if _, found := live[id.App]; !found && unlisted == nil {
		return "But the job is paused until " + id.App + " is deployed again."
	}
	if j, err := spec.LoadJob(ctx, colony, id); err == nil && j.Off {
		return "But the job is off. To start it: " + spec.StartJobsCommand(id.App)
	}
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, colony.Call, &machines)
	if err == nil && !slices.ContainsFunc(machines, func(m spec.Machine) bool { return m.Report.Allowed.Services }) {
		return "But no machine lets the colony run commands yet. On each machine that should run jobs, run: honeyant node allow services"
	}
	return "To try it now: honeyant app job run " + id.App + " " + id.Name
}

func appJobList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [NAME]", Short: "List the scheduled jobs; with a name, also their last runs", Args: cobra.MaximumNArgs(1),
		Example: "  honeyant app job ls\n  honeyant app job ls shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			colony, app := registry.Client{Call: o.client().Call}, strings.Join(args, "")
			all, err := spec.ListJobs(cmd.Context(), colony, app)
			if err == nil && len(all) == 0 && app != "" {
				_, err = spec.LoadApp(cmd.Context(), colony, app)
			}
			switch {
			case err != nil:
				return err
			case o.json:
				return command.PrintJSON(os.Stdout, all)
			case len(all) == 0:
				fmt.Printf("No job. Add one with: honeyant app job add %s JOB --schedule '0 3 * * *' -- COMMAND\n", cmp.Or(app, "NAME"))
				return nil
			}
			showJobs(os.Stdout, all)
			showRootsJobs(cmd.Context(), colony, all)
			if app != "" {
				showRuns(os.Stdout, all)
			}
			return nil
		},
	}
}

func showJobs(w io.Writer, all []spec.ListedJob) {
	var rows [][]string
	for _, j := range all {
		next := "-"
		if !j.Next.IsZero() {
			next = spec.ScheduleTime(j.Next)
		}
		rows = append(rows, []string{j.App, j.Name, j.Schedule, j.Summary(), next, shell.Join(j.Command...)})
	}
	command.PrintWideTable(w, []string{"app", "job", "schedule", "state", "next", "command"}, rows, "command", "next")
}

// showRootsJobs names the static applications that have kept root for their jobs.
func showRootsJobs(ctx context.Context, colony registry.Client, jobs []spec.ListedJob) {
	all, _ := spec.ListLiveApps(ctx, colony) // the list of jobs is complete without it
	for _, j := range jobs {
		live, found := all[j.App]
		delete(all, j.App)
		if !found || live.Service != nil {
			continue
		}
		if app, err := spec.LoadApp(ctx, colony, j.App); err == nil && app.UID == 0 {
			fmt.Println()
			command.PrintText(os.Stdout, "", "The jobs of "+j.App+" run as root. To give them its own user, deploy it with --root-jobs=false.")
		}
	}
}

func showRuns(w io.Writer, all []spec.ListedJob) {
	var rows [][]string
	for _, j := range all {
		for _, r := range j.Past {
			rows = append(rows, []string{j.Name, r.Summary(), tookText(&r), strings.TrimSpace(r.Why.Text + " " + r.Why.Do)})
		}
	}
	if len(rows) > 0 {
		fmt.Fprintln(w)
		command.PrintTable(w, []string{"job", "run", "took", "why"}, rows)
	}
}

func tookText(r *spec.JobRun) string {
	if r.Result == spec.RunMissed || r.Result == spec.RunLost {
		return "-"
	}
	return human.About(r.Ended.Sub(r.Began))
}

func appJobRun(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "run NAME JOB", Short: "Run a scheduled job now, and wait for its result", Args: cobra.ExactArgs(2),
		Long:    "Exits with 1 if the run fails. A run that has begun goes on if you stop waiting. To see the job's output: honeyant app logs NAME",
		Example: "  honeyant app job run shop report",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := jobID(args)
			if err != nil {
				return err
			}
			run, err := spec.AskForRun(cmd.Context(), registry.Client{Call: o.client().Call}, id, func(news string) { fmt.Fprintln(os.Stderr, command.Clean(news)) })
			switch {
			case err != nil:
				return err
			case o.json:
				err = command.PrintJSON(os.Stdout, run)
			case run.Result == spec.RunOK:
				fmt.Printf("The %s has run well, in %s. Its output: honeyant app logs %s\n", id.Words(), tookText(&run), id.App)
			}
			if run.Result != spec.RunOK {
				return fmt.Errorf("the %s has not run well. %s Its output: honeyant app logs %s", id.Words(), command.Clean(run.Why.Text), id.App)
			}
			return err
		},
	}
}

func appJobRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm NAME JOB", Short: "Remove a scheduled job, and stop its run", Args: cobra.ExactArgs(2),
		Example: "  honeyant app job rm shop report",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := jobID(args)
			if err != nil {
				return err
			}
			if err := spec.RemoveJob(cmd.Context(), registry.Client{Call: o.client().Call}, id); err != nil {
				return err
			}
			return o.done("The " + id.Words() + " is removed.")
		},
	}
}

// newRunJob returns the process that carries out one run.
func newRunJob(o *options) *cobra.Command {
	return &cobra.Command{
		Use: agent.JobArgument + " NODE MACHINE MOUNT NAME JOB", Short: "Claim and run a job that is due; the daemon starts this", Args: cobra.ExactArgs(5), Hidden: true,
		Example: "  honeyant " + agent.JobArgument + " n1 web /srv/colony shop report",
		RunE: func(cmd *cobra.Command, args []string) error {
			self, unknown := honeyant.ParseNodeID(args[0])
			id := spec.LabelledJob(args[3], args[4])
			if unknown != nil || id.Check() != nil {
				return command.Usagef("only the daemon starts this")
			}
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a log that has gone is no reason to stop
			stderr := lifecycle.NewLogQueue(os.Stderr)
			defer stderr.Flush()
			m := agent.JobMachine{Colony: registry.Client{Call: o.client().Call}, NodeDir: o.dir, Self: self, Name: args[1], Mount: args[2]}
			return m.Run(cmd.Context(), id, func(text string) { fmt.Fprintln(stderr, command.Clean("honeyant: "+id.Words()+": "+text)) })
		},
	}
}

// newInEnvelope returns the first step of a job or a shell.
func newInEnvelope() *cobra.Command {
	return &cobra.Command{
		Use: isolation.Argument + " ID COMMAND...", Short: "Run a command as an application's user, with its /tmp; the daemon starts this", Args: cobra.MinimumNArgs(2), Hidden: true,
		Example: "  honeyant " + isolation.Argument + " 70001 id",
		RunE: func(_ *cobra.Command, args []string) error {
			id, err := strconv.ParseUint(args[0], 10, 32)
			if err != nil || !spec.IsOwnUser(uint32(id)) {
				return command.Usagef("only the daemon starts this")
			}
			return isolation.Exec(uint32(id), args[1:])
		},
	}
}
