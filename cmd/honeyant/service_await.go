//go:build linux && !desk

// This file waits for the outcome of `service add`. It reports success only when the leader has
// seen the service work, and this machine has reached it.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// slowStart is when the wait says what it waits for.
	slowStart = time.Minute
	// reachDeadline bounds one try at the address for applications.
	reachDeadline = 5 * time.Second
	startPace     = 500 * time.Millisecond
)

// try gives the definition to the colony, and prints what comes of it.
func (a *serviceAddition) try(ctx context.Context, o *options) error {
	var s deploy.ListedService // as it was last seen under the new definition
	colony := changeClient(a.call, a.at.mount)
	colony.Waiting = a.tellProgress(ctx, &s)
	change, err := colony.Try(ctx, a.request())
	switch {
	case err != nil:
		return err
	case change.State == spec.Replaced:
		return errors.New(controller.Explain(change))
	case !controller.Works(change):
		if s.Definition == nil || change.State == spec.Failed {
			a.look(ctx, &s)
		}
		return cmp.Or(a.show(o, s, change), command.Silent(command.Failed))
	}
	stored, err := a.registry().Get(ctx, spec.ServiceKey(a.def.Path))
	if err != nil {
		return err
	}
	a.awaitStandbys(ctx, &s, stored.Version)
	if err := a.awaitAddress(ctx, &s); err != nil {
		return err
	}
	if !a.inPassing {
		a.addVerdict(ctx, &s)
	}
	if stored.Version == a.old.Version {
		command.PrintText(os.Stderr, "", "Nothing was changed, so it was not restarted. To run new code: honeyant service restart "+shell.Word(a.at.local()))
	}
	return a.show(o, s, change)
}

// look updates s. It returns nil if the colony does not answer, as during a change of leader.
func (a *serviceAddition) look(ctx context.Context, s *deploy.ListedService) *deploy.ServiceOverview {
	v, err := deploy.SurveyServices(ctx, a.call, a.at.mount)
	if err != nil {
		return nil
	}
	*s = v.Service(a.at.path)
	return v
}

func (a *serviceAddition) addVerdict(ctx context.Context, s *deploy.ListedService) {
	v := deploy.ServiceOverview{Mount: a.at.mount}
	v.AskVerdicts(ctx, a.call)
	s.Verdict = v.VerdictOf(&s.ServiceStatus)
}

// tellProgress returns a controller.Client.Waiting that updates s.
func (a *serviceAddition) tellProgress(ctx context.Context, s *deploy.ListedService) func() error {
	began, said := time.Now(), map[string]bool{"": true}
	return func() error {
		a.look(ctx, s)
		var news string
		switch waited := time.Since(began); {
		case waited > controller.FirstStart+a.trial:
			return errors.New("it does not answer yet")
		case s.State == failover.Running && waited > 2*controller.Steady:
			news = "Watching whether it keeps running, and its sites are served..."
		case s.State != failover.Starting:
		case waited > slowStart:
			news = fmt.Sprintf("It does not answer at %s yet. Its log on %s: journalctl -u %s", failover.Address(s.Port), s.Name, s.Unit)
		default:
			news = fmt.Sprintf("Starting %s on %s...", a.title(), s.Name)
		}
		if !said[news] {
			said[news] = true
			command.PrintText(os.Stderr, "", news)
		}
		return nil
	}
}

// awaitStandbys updates s until each other machine stands by, or has said why it does not.
func (a *serviceAddition) awaitStandbys(ctx context.Context, s *deploy.ListedService, version uint64) {
	var pending []string
	for began := time.Now(); time.Since(began) < deploy.StandbyDeadline && ctx.Err() == nil; _ = wait.For(ctx, startPace) {
		v := a.look(ctx, s)
		if v == nil {
			continue
		}
		pending = nil
		for _, m := range v.Machines {
			r := deploy.ReportOf(m, a.at.path)
			settled := r.Version == version && (len(r.Lacks) > 0 || slices.Contains(s.Runners(), m.Name))
			if m.Up && m.Report.Allowed.Services && !settled {
				pending = append(pending, m.Name)
			}
		}
		if len(pending) == 0 {
			return
		}
	}
	for _, name := range pending {
		s.Unable = append(s.Unable, deploy.UnableMachine{Machine: name, Problem: spec.Problem{Text: "the service has not come up there yet", Do: "See there: systemctl status " + s.Unit}})
	}
}

// awaitCopies updates s while copies of the live release start, so that the report counts them.
func (a *serviceAddition) awaitCopies(ctx context.Context, s *deploy.ListedService) {
	starts := func(c spec.Copy) bool {
		return c.State == spec.CopyStarting || c.State == spec.CopyReady || c.State == spec.CopyCramped
	}
	for began := time.Now(); time.Since(began) < deploy.StandbyDeadline; a.look(ctx, s) {
		if s.Copies == nil || !slices.ContainsFunc(s.Copies.Of(s.Copies.Live), starts) || wait.For(ctx, startPace) != nil {
			return
		}
	}
}

// reachService tries the way of an application.
var reachService = func(address string, r *database.Recipe) bool {
	if r != nil {
		return r.Answers(address)
	}
	c, err := net.DialTimeout("tcp", address, reachDeadline)
	if err != nil {
		return false
	}
	defer c.Close()
	_ = errors.Join(c.SetDeadline(time.Now().Add(reachDeadline)), c.(*net.TCPConn).CloseWrite()) // the read fails then
	_, err = c.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded) // a server may reset a connection without a request
}

// awaitAddress returns when this machine reaches the service. The daemons learn of a fault in
// forwarding only by a connection, so they are asked afterwards.
func (a *serviceAddition) awaitAddress(ctx context.Context, s *deploy.ListedService) error {
	if s.Address == "" {
		return nil
	}
	for began := time.Now(); time.Since(began) < deploy.StandbyDeadline && ctx.Err() == nil; _ = wait.For(ctx, startPace) {
		if reachService(s.Address, a.recipe) {
			return nil
		}
	}
	text := []string{fmt.Sprintf("%s runs on %s, but this machine does not reach it at %s. See: honeyant status", a.title(), s.Name, s.Address)}
	if v, err := deploy.SurveyServices(ctx, a.call, a.at.mount); err == nil {
		text = append(text, v.ForwardingFaults()...)
	}
	return errors.New(strings.Join(text, "\n"))
}

func (a *serviceAddition) title() string {
	if a.recipe != nil {
		return a.recipe.Title
	}
	return a.at.local()
}

func (a *serviceAddition) show(o *options, s deploy.ListedService, change spec.Change) error {
	switch {
	case a.inPassing && controller.Works(change):
		showUnable(os.Stderr, a.title(), s.Unable)
	case a.inPassing:
		a.showNoStart(os.Stderr, change)
	case o.json:
		added := struct {
			deploy.ListedService
			Password string      `json:"password,omitempty"`
			Change   spec.Change `json:"change"`
		}{s, a.password, change}
		if err := command.PrintJSON(os.Stdout, added); err != nil {
			return err
		}
	case controller.Works(change):
		a.showStarted(os.Stdout, &s)
	default:
		a.showNoStart(os.Stdout, change)
	}
	if change.State == spec.TakenBack {
		command.PrintText(os.Stderr, "", "The change was taken back. See: honeyant service ls")
	}
	return nil
}

func (a *serviceAddition) showNoStart(w io.Writer, change spec.Change) {
	command.Printf(w, "%s does not run as it should.\n", a.title())
	for _, p := range change.Why {
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), p.Text)
		if p.Do != "" {
			fmt.Fprintln(w, " ", command.Clean(p.Do)) // a command must stay on one line
		}
	}
	if advice := a.userAdvice(); advice != "" {
		fmt.Fprintln(w)
		command.PrintText(w, "", advice)
	}
	if change.State == spec.Failed {
		command.Printf(w, "\nThe service is stored, and starts once a machine can run it. The same command then waits for it, or changes it.\n")
	}
}

func (a *serviceAddition) showStarted(w io.Writer, s *deploy.ListedService) {
	if v := s.Verdict; v != nil && v.CanLose > 0 {
		spares := slices.DeleteFunc(slices.Clone(s.Standby), func(machine string) bool { return v.Marks[machine] != "" })
		command.Printf(w, "%s runs on %s. If that machine fails, %s takes over.\n", a.title(), s.Name, enumerate(spares, "or"))
	} else {
		command.Printf(w, "%s runs on %s. Standing by: %s.\n", a.title(), s.Name, cmp.Or(standbyText(&s.ServiceStatus), "none"))
		showVerdict(w, v)
	}
	row := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "  %-9s %s\n", name, value)
		}
	}
	if s.Address != "" {
		fmt.Fprint(w, "\nApplications on every machine of the colony connect to:\n")
		row("address", s.Address)
	}
	a.showAccess(w)
	if r := a.recipe; r != nil {
		row("database", r.Login)
		row("user", r.Login)
		row("password", a.password)
		host, port, _ := net.SplitHostPort(s.Address) // a recipe has a port
		fmt.Fprintf(w, "\nTo try it:          "+r.Client+"\n", host, port)
		fmt.Fprintf(w, "The password again: honeyant service password %s\n", s.Path)
	}
	if a.adopted {
		command.Printf(w, "\nThe database has kept its data. Its earlier password works no more; --password sets one of your choice.\n")
	}
	showLocalData(w, s)
	showFailures(w, &s.ServiceStatus)
	showUnable(w, "it", s.Unable)
}
