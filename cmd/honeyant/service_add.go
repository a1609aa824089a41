//go:build linux && !desk

// This file defines `service add`. A refused service leaves no directory and no password behind.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// recipeStopTimeout lets a database write its caches out.
const recipeStopTimeout = 5 * time.Minute

// serviceAddition is one run of `service add`.
type serviceAddition struct {
	call daemonCall
	at   servicePlace
	def  spec.Service

	openPort openPortFlag

	ownUser   bool // --own-user, which also takes the files of other users
	dropsUser bool // --user is empty
	keepsUser bool // with its IDs, since this machine may lack the user
	inPassing bool // for another command, whose output it must leave alone

	recipe   *database.Recipe // or nil
	password string
	adopted  bool // the directory had a database, and now gets another password

	old   registry.Entry // the definition before
	trial time.Duration
}

func (a *serviceAddition) registry() registry.Client { return registry.Client{Call: a.call} }

func serviceAdd(o *options) *cobra.Command {
	var a serviceAddition
	c := &cobra.Command{
		Use: "add DIR [flags] (--recipe NAME | -- COMMAND [ARGUMENT...])", Short: "Run a database or a command on one machine, and on another if that fails",
		Long: "Stores the service in the colony, creates DIR for its data, and waits until it answers. Each machine that allows services and can run it stands by, " +
			"also one that joins later. On every machine, it has the address 127.0.0.7, with its port plus 10000. " +
			"A database admits each caller with its password. A command admits its sites, root, and the applications of --allow-from.\n\n" +
			"A recipe makes a user, a database and a password; you install only the package. A command starts in DIR, must stay in the foreground, " +
			"and listens at 127.0.0.1. It runs as a user of its own, and DIR is closed to others. Only Docker, --up and --down run as root unasked.\n\n" +
			"To change a service, add it again. A flag or a command that is left out keeps its value; --port 0 and --up '' remove one. " +
			"If it then keeps exiting, does not answer or makes a site fail, the colony takes the change back, " +
			"also if this command has ended. To add the same again changes nothing; to run new code, use honeyant service restart.",
		Example: "  honeyant service add /srv/colony/db --recipe mariadb\n" +
			"  honeyant service add /srv/colony/app --port 8080 -- /usr/local/bin/app --data .\n" +
			"  honeyant service add /srv/colony/wiki --port 3000 -- docker compose up",
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.call = o.client().Call
			if err := a.read(cmd, args); err != nil {
				return err
			}
			return a.run(cmd.Context(), o, args[0])
		},
	}
	f, s := c.Flags(), &a.def
	f.StringVar(&s.Recipe, "recipe", "", "run a database: "+strings.Join(database.RecipeNames(), ", "))
	f.StringVar(&a.password, "password", "", "the recipe's password, or - to read it from standard input (default: the one that it had, or a random one)")
	f.IntVar(&s.Port, "port", 0, "port on which it listens at 127.0.0.1 (default: none, or the recipe's)")
	f.StringVar(&s.User, "user", "", "run it as USER or USER:GROUP, by name or number, such as root (default: a user that the colony makes, who gets the files in DIR)")
	f.BoolVar(&a.ownUser, "own-user", false, "the default; also takes the files of other users")
	f.Lookup("own-user").Hidden = true
	definePortFlags(f, &a.openPort, &s.AllowFrom)
	f.StringVar(&s.Up, "up", "", "shell command that root runs before it starts")
	f.StringVar(&s.Down, "down", "", "shell command that root runs after it has ended or was killed")
	f.StringVar(&s.StopSignal, "stop-signal", "TERM", "signal that stops it; a recipe has its own")
	command.DurationVar(f, &s.StopTimeout, "stop-timeout", failover.DefaultStopTimeout, "time that it gets to stop before it is killed; 5m for a recipe")
	command.DurationVar(f, &s.Timeout, "timeout", failover.DefaultTimeout, "silence after which another machine takes over; honeyant patience may raise it")
	trialFlag(f, &a.trial, controller.ServiceTrial)
	_ = c.RegisterFlagCompletionFunc("recipe", cobra.FixedCompletions(database.RecipeNames(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return c
}

// read checks what was typed, and completes it from the service that is there.
func (a *serviceAddition) read(cmd *cobra.Command, args []string) (err error) {
	s, given := &a.def, cmd.Flags().Changed
	if err := a.openPort.checkPortList(beforeDash(cmd.Flags())); err != nil {
		return command.Usage(err)
	}
	switch {
	case len(args) == 0 || cmd.ArgsLenAtDash() == 0:
		return command.Usagef("name the service's directory: honeyant service add /srv/colony/db --recipe mariadb")
	case len(args) > 1 && cmd.ArgsLenAtDash() != 1:
		return command.Usagef("name one directory, and put -- before the command: honeyant service add DIR --port N -- COMMAND")
	case len(args) > 1 && given("recipe"):
		return errRecipeOrCommand()
	case s.Port < 0 || s.Port > spec.MaxServicePort:
		return command.Usagef("--port %d: want 1 to %d, since applications connect to that port plus 10000", s.Port, spec.MaxServicePort)
	case given("password") && len(args) > 1:
		return errPasswordWithoutRecipe
	case !utf8.ValidString(strings.Join(args, " ") + s.Up + s.Down):
		return command.Usagef("a command must be text in UTF-8; put it into a script")
	}
	s.Command = append([]string{}, args[1:]...)
	if err := checkNoShellLine(args[0], s.Command); err != nil {
		return err
	}
	if given("recipe") {
		if err := a.readRecipe(given); err != nil {
			return command.Usage(err)
		}
	}
	if given("password") {
		if err := a.readPassword(); err != nil {
			return command.Usage(err)
		}
	}
	if err := a.readAccess(cmd.Context(), args[0]); err != nil {
		return err
	}
	named := command.NamedSiteFlags(cmd.Flags())
	if err := a.merge(cmd.Context(), args[0], named); err != nil {
		return err
	}
	if err := a.checkAccess(cmd.Context(), named); err != nil {
		return err
	}
	s.StopSignal = strings.TrimPrefix(strings.ToUpper(s.StopSignal), "SIG")
	f := flagsOf(args[0], s)
	f.one, f.user = "/", "" // other machines may have the user and the program
	_, err = f.check([]string{proc.Self.Program()})
	return err
}

func (a *serviceAddition) readRecipe(given func(flag string) bool) (err error) {
	a.recipe, err = database.RecipeNamed(a.def.Recipe)
	if err != nil {
		return err
	}
	a.def.Recipe = a.recipe.Name
	if !given("stop-signal") {
		a.def.StopSignal = a.recipe.StopSignal
	}
	if !given("stop-timeout") {
		a.def.StopTimeout = recipeStopTimeout
	}
	return nil
}

func (a *serviceAddition) readPassword() (err error) {
	a.password, err = command.Secret(a.password)
	if err != nil {
		return err
	}
	return database.CheckPassword(a.password)
}

func (a *serviceAddition) run(ctx context.Context, o *options, typed string) (err error) {
	a.at, err = placeService(ctx, a.call, typed)
	if err != nil {
		return err
	}
	if a.at.mount == "" {
		return errNotMounted
	}
	before, err := deploy.SurveyServices(ctx, a.call, a.at.mount)
	if err != nil {
		return err
	}
	if err := a.fit(ctx, before); err != nil {
		return err
	}
	if err := o.checkRecipeSettings(ctx, a.at, a.old); err != nil {
		return err
	}
	if err := a.takeOwnUser(ctx, before.Defined); err != nil {
		return err
	}
	if err := a.makeDirectory(); err != nil {
		return err
	}
	if err := a.closeDirectory(ctx); err != nil {
		return fmt.Errorf("%w\nNothing was added", err)
	}
	var place failover.Place
	if err := failover.ServiceFindMethod.Call(ctx, a.call, api.OwnerRequest{Path: a.at.local()}, &place); err != nil {
		return err
	}
	if place.Warning != "" {
		command.PrintText(os.Stderr, "Warning: ", place.Warning)
	}
	if a.recipe != nil { // first: if the command is interrupted then, the next one finds it
		if err := a.storePassword(ctx); err != nil {
			return err
		}
	}
	return a.try(ctx, o)
}

func (a *serviceAddition) request() controller.Request {
	r := onTrial(a.trial)
	r.Services = []spec.Service{a.def}
	return r
}

// fit completes the definition, and checks it against the colony.
func (a *serviceAddition) fit(ctx context.Context, colony *deploy.ServiceOverview) (err error) {
	s := &a.def
	s.Path = a.at.path
	if strings.Contains(strings.Join(s.Command, " ")+s.Up+s.Down, a.at.mount) {
		s.Mount = a.at.mount
	}
	if err := (registry.Change{Key: spec.PasswordKey(s.Path)}).Check(); err != nil {
		return err
	}
	if !slices.ContainsFunc(colony.Machines, func(m spec.Machine) bool { return m.Report.Allowed.Services }) {
		return command.Usagef("no machine allows services yet. Run `honeyant up --allow services` with your machines, or on each one: honeyant node allow services")
	}
	a.old, err = a.registry().Get(ctx, spec.ServiceKey(s.Path))
	if err != nil {
		return err
	}
	now := colony.Service(s.Path)
	if now.Definition == nil && (len(now.Standby) > 0 || now.Node != "" && now.State != failover.Silent) {
		return command.Usagef("`honeyant run` has %s on %s. Stop and disable its units first", a.at.local(), strings.Join(now.Runners(), ", "))
	}
	if a.recipe != nil && s.Port == 0 {
		s.Port = a.recipe.Port
		if now.Definition != nil && now.Definition.Recipe == s.Recipe {
			s.Port = now.Definition.Port
		}
		for slices.ContainsFunc(colony.Defined, func(other spec.Service) bool { return other.Path != s.Path && s.SharesPort(other) }) {
			s.Port++
		}
	}
	return changeClient(a.call, a.at.mount).Check(ctx, a.request())
}

// storePassword keeps the earlier one too, since a change may be taken back.
func (a *serviceAddition) storePassword(ctx context.Context) error {
	typed := a.password
	return a.registry().Update(ctx, spec.PasswordKey(a.def.Path), func(old []byte) ([]byte, error) {
		var known database.Passwords
		if len(old) > 0 {
			if err := json.Unmarshal(old, &known); err != nil {
				return nil, err
			}
		}
		present := known.Of(a.old.Value)
		switch {
		case typed != "":
		case present != "":
			a.password = present
		default:
			a.password = rand.Text()
		}
		a.adopted = a.adopted && typed == "" && present == ""
		a.def.Verifier = a.recipe.Verifier(a.password, a.def.Path)
		if a.password != known.Latest {
			known = known.Next(a.password, present)
		}
		return json.Marshal(known)
	})
}
