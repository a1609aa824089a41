// This file defines `honeyant deploy`, which sends a directory to a member, locally or over ssh.
// The member makes all decisions, so both ways give the same result.

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
)

const (
	receiveCommand = "receive-release"
	// usualTrial is controller.ServiceTrial, which a Mac's program lacks.
	usualTrial = 2 * time.Minute
)

type deployFlags struct {
	source.Request
	workers  []string
	scale    []string
	trial    time.Duration
	dotEnv   bool
	openPort openPortFlag
	install  bool
	copies   string
	build    string
	migrate  string
	target   string
	revision string
	commit   *source.Commit
}

func newDeploy(o *options) *cobra.Command { return new(deployFlags).command(o) }

func (d *deployFlags) command(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "deploy DIR [flags] [-- COMMAND [ARGUMENT...]]", Short: "Put an application live, or its next version",
		Long: "Deploys the application in DIR: a Dockerfile, a Compose project, a program that COMMAND starts, a PHP application or static files. Only changed files are sent, and of what git ignores only dependencies, builds and what you name. " +
			"The colony remembers the flags, so later deploys need only DIR. A " + source.SettingsFile + " in DIR may hold them too. " + command.KeepSiteHelp + "\n\n" +
			"Requests wait until the new release passes its health check. If the release exits or answers with errors, the colony rolls it back, even after this command has ended. " +
			"A deploy keeps the files that the application has written, its databases, and the paths named with --data. See: honeyant help guides/deploy",
		Example: "  honeyant deploy ./shop --site shop.example.org\n" +
			"  honeyant deploy ./api --site api.example.org --db postgres -- ./api\n" +
			"  honeyant deploy ./blog --site example.org --php --db mariadb\n" +
			"  honeyant deploy ./dist --site www.example.org --spa\n  honeyant deploy ./blog --data uploads --exclude tests/ --dry-run\n  honeyant deploy ./shop",
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			left, err := d.prepare(cmd, args)
			defer d.commit.Close()
			if err != nil {
				return command.Usage(err)
			}
			d.tellOfLeftOut(left)
			d.tellOfUnmatched()
			if err := d.supply(cmd); err != nil {
				return err
			}
			return d.sendOrAsk(cmd, o)
		},
	}
	f := c.Flags()
	f.StringVar(&d.Name, "name", "", "the application's name (default: that of DIR)")
	f.StringVar(&d.revision, "commit", "", "deploy DIR as this `REVISION` of its git repository has it, such as HEAD, with nothing of the working directory")
	f.StringVar(&d.target, "target", "", "deploy the target of this `NAME` in DIR's "+source.SettingsFile+", such as staging")
	f.StringSliceVar(&d.Sites, "site", nil, "add a host name at which visitors reach the application; may be repeated, and honeyant site rm removes one")
	f.IntVar(&d.Port, "port", 0, "port on which the application listens, if it ignores the environment variable PORT (default: a free one, or the one in the Dockerfile or compose.yaml)")
	definePortFlags(f, &d.openPort, &d.AllowFrom)
	f.BoolVar(&d.PHP, "php", false, "run the application with each machine's PHP-FPM")
	f.BoolVar(&d.UseProcfile, "procfile", false, "run the program in DIR's Procfile (default: if nothing else in DIR says how it runs)")
	f.BoolVar(&d.UseCompose, "compose", false, "run DIR's Compose project (default: if nothing else in DIR says how it runs)")
	f.BoolVar(&d.UseDockerfile, "dockerfile", false, "build DIR's Dockerfile, and run that image (default: if nothing else in DIR says how it runs)")
	f.StringVar(&d.Public, "public", "", "the part of DIR that is served, for static files and --php")
	f.StringVar(&d.Database, "db", "", "give the application its own database: postgres or mariadb")
	f.BoolVar(&d.install, installFlag, false, "install the packages that the application needs on the machines (default: ask on a terminal)")
	f.StringVar(&d.copies, "copies", "", "run the program on `N` machines at once, from a read-only release; all is one copy on each machine, and off one writable directory")
	f.StringVar(&d.build, "build", "", "the build: a shell `LINE` that makes the release's files in the colony, such as 'npm ci && npm run build'; '' removes the build")
	f.StringVar(&d.migrate, "migrate", "", "the migration: a shell `LINE` that each deploy runs once, before the release starts; '' removes the migration")
	f.StringVar(&d.MigrateIn, "migrate-in", "", "the Compose `SERVICE` in whose container the migration runs (default: the one with the port)")
	f.Bool("migrate-live", false, "with --copies: run the migration while the old release serves, and never undo it")
	f.StringArrayVar(&d.workers, "worker", nil, "NAME=COMMAND: a program that keeps running beside the application; NAME= removes the worker; may be repeated")
	f.StringArrayVar(&d.scale, "scale", nil, "WORKER=N: how many of that worker run in the colony (default: 1); may be repeated")
	f.StringVar(&d.EnvFile, "env-file", "", "add the environment variables in this .env file; - is standard input")
	f.BoolVar(&d.dotEnv, "dotenv", false, "deploy DIR's .env as a file that only the application can read (default: for a Compose project)")
	f.Bool("all-variables", false, "give each container of a Compose project all of the application's variables, whatever its file says")
	f.Bool("in-place", false, "let Compose read the project in the colony's directory, where a container may be able to change it; implies --all-variables")
	f.Bool("shared-tmp", false, "give the application the machine's /tmp instead of its own")
	f.Bool("root-jobs", false, "keep root for the jobs of a static application that has it; --root-jobs=false gives them its own user")
	f.StringArrayVar(&d.Data, "data", nil, "a path in DIR that holds data: copied only if the application lacks the path, and then left alone; may be repeated")
	f.StringArrayVar(&d.Code, "code", nil, "a path that each deploy replaces or removes to match DIR, such as a read-only database; may be repeated")
	f.StringArrayVar(&d.Exclude, "exclude", nil, "leave out what this pattern matches, written as in .gitignore, and remove what earlier deploys have brought of it; may be repeated")
	f.StringArrayVar(&d.Include, "include", nil, "send a path or pattern that git ignores, or a file of local settings; may be repeated")
	f.BoolVar(&d.DryRun, "dry-run", false, "only say what the deploy would add, change, remove and keep")
	f.StringVar(&d.Changed, "changed", "", "what to do with files that both the application and the release have changed: keep or replace (default: refuse); keep also leaves git-ignored files that came from another directory")
	command.DefinePrivate(f, &d.Private)
	f.BoolVar(&d.Internal, "internal", false, "certificates of the colony's own authority instead of ACME, for tests and private networks")
	f.StringArrayVar(&d.Checks, "check", nil, "a path for the health check besides the front page, such as /login; may be repeated, and '' removes all such paths")
	command.DurationVar(f, &d.trial, "trial", usualTrial, "time for which the release may fail before it is taken back; 0 keeps it in any case")
	command.DefineSiteFlags(f, &d.Options)
	f.Lookup("redirect").Hidden = true
	return c
}

// readArguments checks the directory and the command.
func (d *deployFlags) readArguments(cmd *cobra.Command, args []string) error {
	if err := d.openPort.checkPortList(beforeDash(cmd.Flags())); err != nil {
		return err
	}
	switch {
	case len(args) == 0 || cmd.ArgsLenAtDash() == 0:
		return errors.New("name the application's directory: honeyant deploy ./shop --site shop.example.org")
	case len(args) > 1 && cmd.ArgsLenAtDash() != 1:
		return errors.New("name one directory, and put -- before the command: honeyant deploy ./api --port 8080 -- ./api")
	}
	d.Command = args[1:]
	return nil
}

// read checks the flags, whether they were typed or come from the settings file.
func (d *deployFlags) read(cmd *cobra.Command, args []string) (err error) {
	given := cmd.Flags().Changed
	switch {
	case d.countWays(d.Command) > 1:
		return errors.New("give either --php, --procfile, --compose, --dockerfile or a command")
	case given("port") && (d.Port < 1 || d.Port > spec.MaxServicePort):
		return fmt.Errorf("--port %d: want 1 to %d", d.Port, spec.MaxServicePort)
	case given("db") && d.Database != "postgres" && d.Database != "mariadb":
		return fmt.Errorf("--db %q: write postgres or mariadb", d.Database)
	case given("changed") && d.Changed != source.Keep && d.Changed != source.Replace:
		return fmt.Errorf("--changed %q: write keep or replace", d.Changed)
	case given("private") && d.Private != source.Hide && d.Private != source.Publish:
		return fmt.Errorf("--private %q: write hide or publish", d.Private)
	case given("redirect"):
		return errors.New("a redirect is a site of its own: honeyant site add www.example.org --redirect example.org")
	}
	d.Named = command.NamedSiteOptions(cmd.Flags())
	if err := cmp.Or(d.readWorkers(), d.readScale()); err != nil {
		return err
	}
	if given("public") {
		d.Public = path.Clean(d.Public)
	}
	if given("open-port") {
		d.OpenPort, d.OpenPorts = new(d.openPort.Flag() != ""), d.openPort.Ports
	}
	if given("allow-from") && len(d.AllowFrom) == 0 {
		d.AllowFrom = []string{""}
	}
	if given("copies") {
		count, err := spec.ParseCopyCount(d.copies)
		if err != nil {
			return err
		}
		d.Copies = &count
	}
	if given("build") {
		d.Build = &d.build
	}
	if given("migrate") {
		d.Migrate = &d.migrate
	}
	d.AllVariables, d.InPlace, d.SharedTmp = givenBool(cmd, "all-variables"), givenBool(cmd, "in-place"), givenBool(cmd, "shared-tmp")
	d.RootJobs, d.MigrateLive = givenBool(cmd, "root-jobs"), givenBool(cmd, "migrate-live")
	if given("dotenv") {
		d.KeepDotEnv = &d.dotEnv
	}
	if err := errors.Join(d.cleanPaths("data", args[0], d.Data), d.cleanPaths("code", args[0], d.Code)); err != nil {
		return err
	}
	if err := d.readPatterns(args[0]); err != nil {
		return err
	}
	if given("trial") {
		d.Trial = &d.trial
	}
	for i, name := range d.Sites {
		d.Sites[i], err = spec.SiteName(name)
		if err != nil {
			return err
		}
	}
	if given("env-file") {
		d.Env, err = source.ReadEnv(d.EnvFile)
	}
	return err
}

// givenBool returns nil for a flag that was left out.
func givenBool(cmd *cobra.Command, flag string) *bool {
	value, err := cmd.Flags().GetBool(flag)
	if err != nil || !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}

func (d *deployFlags) readWorkers() error {
	d.Workers = map[string]string{}
	for _, flag := range d.workers {
		name, line, found := strings.Cut(flag, "=")
		_, twice := d.Workers[name]
		switch {
		case !found || !spec.IsAppName(name):
			return fmt.Errorf("--worker %q: write NAME=COMMAND with a name of small letters, digits and hyphens, such as: --worker 'queue=php artisan queue:work'", flag)
		case twice:
			return fmt.Errorf("--worker %s is given twice; give each worker another name", name)
		}
		d.Workers[name] = strings.TrimSpace(line)
	}
	return nil
}

func (d *deployFlags) readScale() error {
	d.Scale = map[string]int{}
	for _, flag := range d.scale {
		name, number, _ := strings.Cut(flag, "=")
		count, err := strconv.Atoi(number)
		if err != nil || count < 1 || count > spec.MostOfAWorker {
			return fmt.Errorf("--scale %q: write a worker's name and a number from 1 to %d, such as: --scale queue=3", flag, spec.MostOfAWorker)
		}
		d.Scale[name] = count
	}
	return nil
}

// cleanPaths makes them begin at the application's top. A shell's completion puts DIR first.
func (d *deployFlags) cleanPaths(flag, dir string, names []string) error {
	for i, name := range names {
		inside, hasDir := strings.CutPrefix(path.Clean(name), path.Clean(d.completedFrom(dir, flag, name))+"/")
		if _, err := os.Lstat(path.Join(dir, name)); !hasDir || err == nil {
			inside = path.Clean(name)
		}
		if !fs.ValidPath(inside) || inside == "." || strings.ContainsAny(inside, "*?") {
			return fmt.Errorf("--%s %q: name one file or directory inside %s, such as uploads", flag, name, dir)
		}
		names[i] = inside
	}
	return nil
}

// anchored makes a pattern of a path as a shell completes it.
func anchored(dir, line string) string {
	line, takesBack := strings.CutPrefix(line, "!")
	inside, hasDir := strings.CutPrefix(strings.TrimPrefix(line, "./"), path.Clean(dir)+"/")
	if _, err := os.Lstat(path.Join(dir, path.Base(dir))); hasDir && err != nil { // else DIR has such a path itself
		line = "/" + inside
	} else if strings.HasPrefix(line, "./") {
		line = line[1:]
	}
	if takesBack {
		return "!" + line
	}
	return line
}

// tellOfLeftOut names what a person would not expect. The receiver tells of the .env.
func (d *deployFlags) tellOfLeftOut(left []string) {
	flags, _ := source.ParsePatterns(".", d.Exclude...) // Pack has checked them
	expected := slices.Concat(source.Leftovers, d.Checkout.Excluded, flags)
	typed, _ := source.ParsePatterns(".", d.typedItems("exclude", d.Exclude)...)
	for _, p := range typed {
		matches := func(name string) bool { return source.Patterns{p}.Match(name, true) }
		if !strings.HasPrefix(p, "!") && !slices.ContainsFunc(left, matches) {
			printWarning("Nothing in the directory matches --exclude " + strings.TrimPrefix(p, "**/") + ".")
		}
	}
	for _, name := range left {
		isExpected := path.Base(name) == ".git" || name == source.SettingsFile || name == source.EnvFile && d.Checkout.HasDotEnv || expected.Match(name, true)
		if !isExpected || d.DryRun && name != source.EnvFile {
			command.PrintText(os.Stderr, "", "Left out: "+name)
		}
	}
}
