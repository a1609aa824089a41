// This file chooses a copy's settings and variables. It has the original's settings, except for
// those that would let it take something from the original or open a port.

package deploy

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// readVariables also reads a .env that the original has written itself.
func (c *Copy) readVariables(ctx context.Context) error {
	o := c.original
	var text []byte
	if e, found := c.files.Find(source.EnvFile); found && !e.IsDir() {
		texts, err := spec.LoadDotEnvs(ctx, c.registry(), o.App.Name)
		if err != nil {
			return err
		}
		c.envFile = dotEnvText(c.from.Store, texts, e)
		text = c.envFile
	}
	if info, err := c.from.Dir.Lstat(source.EnvFile); err == nil && info.Mode().IsRegular() && info.Size() <= dotenv.MaxBytes {
		text, _ = c.from.Dir.ReadFile(source.EnvFile) // then it has gone
	}
	c.theirEnv = dotenv.Skim(text, o.Current.Env)
	return nil
}

// draft changes nothing.
func (c *Copy) draft(ctx context.Context) (err error) {
	o := c.original
	s := o.present()
	switch taken := slices.IndexFunc(c.order.Sites, func(name string) bool { return spec.FindSite(s.Sites, name) >= 0 }); {
	case taken >= 0:
		return refusal("%s is a site of %s; give the copy a name of its own", c.order.Sites[taken], o.App.Name)
	case len(c.order.Sites) == 0 && (len(s.Sites) > 0 || !hasService(s.Kind)):
		return refusal("name the copy's site, such as --site staging.example.org")
	case c.order.Port != 0 && !hasService(s.Kind):
		return refusal("--port is for a command or a Compose project")
	}
	s.Sites, s.WorkersOff = nil, true
	s.PortAccess, s.OpenPorts, s.AllowFrom = "", nil, nil
	s.DotEnv = s.DotEnv && c.order.WithSecrets
	if c.order.WithSecrets {
		c.dotEnv = c.envFile
	}
	r := &source.Request{Name: c.App.Name, Source: copySource(o.App.Name), Sites: c.order.Sites, Manifest: c.files}
	if db := o.App.Database; db != nil {
		r.Database = db.Recipe
	}
	for _, name := range r.Sites {
		if spec.FindSite(s.Sites, name) < 0 {
			s.Sites = append(s.Sites, name)
		}
	}
	if err := c.choosePort(ctx, &s); err != nil {
		return err
	}
	if err := (ports{c.Application}).choose(ctx, &s, r); err != nil {
		return err
	}
	c.Next, r.Env = &spec.ReleaseRecord{Spec: s, Note: "a copy of release " + strconv.Itoa(o.Current.Number) + " of " + o.App.Name}, c.givenVariables()
	c.Next.Env, err = c.variables(&s, r.Database).choose(r)
	if err != nil {
		return err
	}
	if err := c.checkProject(ctx, r); err != nil {
		return err
	}
	c.tellOfVariables()
	return cmp.Or(c.checkDirectory(), checkEnv(c.Next), c.checkMachines(ctx, &c.Next.Spec), c.checkDefinitions(ctx, &c.Next.Spec))
}

// choosePort also puts the new number into a command that names the original's.
func (c *Copy) choosePort(ctx context.Context, s *spec.AppSpec) (err error) {
	before, port := s.Port, c.order.Port
	isProject := s.Kind == spec.ComposeApp && !s.Dockerfile
	if port == 0 && (!isProject && before != 0 || s.Kind == spec.ComposeApp && len(s.Sites) > 0) {
		port, err = ports{c.Application}.free(ctx)
	}
	if isProject {
		s.AskedPort = cmp.Or(port, s.AskedPort)
		return err
	}
	s.Port = port
	if before == 0 || s.Dockerfile || err != nil { // a container keeps the port inside it
		return err
	}
	number := regexp.MustCompile(`(^|[ :=]|-p)` + strconv.Itoa(before) + `($|[ '"])`)
	s.Command = slices.Clone(s.Command)
	for i, word := range s.Command {
		s.Command[i] = number.ReplaceAllString(word, "${1}"+strconv.Itoa(port)+"${2}")
	}
	switch {
	case !slices.Equal(s.Command, c.original.Current.Spec.Command):
		c.notice("The copy's command has the port %d in the place of %d.", port, before)
	case before < firstFreePort || before >= firstFreePort+freePorts:
		c.notice("The copy must listen on the port in the variable PORT, which is %d.", port)
	}
	return nil
}

// isProvided reports whether the colony gives the copy its own value of a variable.
func (c *Copy) isProvided(name string) bool {
	return name == portVariable && c.original.Current.Spec.Kind == spec.CommandApp ||
		c.original.App.Database != nil && slices.Contains(spec.DatabaseVariables, name)
}

// givenVariables includes those that only repeat a variable of the database, since translate gives
// them the copy's values.
func (c *Copy) givenVariables() map[string]string {
	env := map[string]string{}
	ofDatabase := slices.Collect(maps.Values(c.original.App.Database.Variables()))
	for name, value := range c.original.Current.Env {
		if !c.isProvided(name) && (c.order.WithSecrets || slices.Contains(ofDatabase, value)) {
			env[name] = value
		}
	}
	maps.Copy(env, c.order.Env)
	return env
}

func (c *Copy) tellOfVariables() {
	own := dotenv.Skim(c.dotEnv, c.Next.Env)
	var lacking, naming []string
	for _, name := range slices.Sorted(maps.Keys(c.theirEnv)) {
		value, isSet := own[name]
		if !isSet && !c.isProvided(name) {
			lacking = append(lacking, name)
		}
		if slices.ContainsFunc(c.OriginalSites(), func(site string) bool { return strings.Contains(value, "//"+site) || value == site }) {
			naming = append(naming, name)
		}
	}
	if len(lacking) > 0 {
		advice := "Give it its own with --env-file, or later with `honeyant app env " + c.App.Name + "`."
		if !c.order.WithSecrets {
			advice += " --with-secrets copies them."
		}
		c.notice("The copy lacks these variables of %s: %s. %s", c.order.From, strings.Join(printable(lacking), ", "), advice)
	}
	if c.order.WithSecrets && len(c.theirEnv) > 0 {
		c.notice("The copy has the secrets of %s, so it reaches the same outside services and databases.", c.order.From)
	}
	if len(naming) > 0 {
		c.notice("The copy's %s still names a site of %s. To change that: honeyant app env %s --set %s", spec.Listed(naming), c.order.From, c.App.Name, naming[0])
	}
}

// tellOfSharedLines names the lines that lead to the original. It does not refuse them, since a
// copy may read from there on purpose, and it prints none, since they may have secrets.
func (c *Copy) tellOfSharedLines() {
	places := []string{regexp.QuoteMeta(spec.AppDir(c.order.From))}
	for _, site := range c.OriginalSites() {
		places = append(places, "//"+regexp.QuoteMeta(site))
	}
	if port := c.original.Current.Spec.Port; port != 0 && port != c.Next.Spec.Port {
		places = append(places, `(localhost|127\.0\.0\.1):`+strconv.Itoa(port))
	}
	original := regexp.MustCompile(`(` + strings.Join(places, "|") + `)($|[^\w.-])`)
	s := c.Next.Spec
	lines := map[string][]string{"command": s.Command, "--build": {s.Build}, "--migrate": {s.Migration.Line}, "--caddy": s.Options.Caddy}
	for name, line := range s.Workers {
		lines["worker "+name] = []string{line}
	}
	for _, j := range c.Jobs {
		lines["job "+j.Name] = j.Command
	}
	maps.DeleteFunc(lines, func(_ string, words []string) bool { return !slices.ContainsFunc(words, original.MatchString) })
	if len(lines) > 0 {
		c.notice("The directory or an address of %s is still in the copy's %s. Change that, or the copy may act on %[1]s.", c.order.From, spec.Listed(slices.Sorted(maps.Keys(lines))))
	}
}

// translate follows the making of the database, whose name and password it needs.
func (c *Copy) translate(context.Context) error {
	c.scrubber = newScrubber(c.original.Dir(), c.Dir(), c.order.WithSecrets)
	c.scrubber.swapDatabase(c.original.App.Database, c.App.Database)
	for name, value := range c.Next.Env {
		c.Next.Env[name] = c.scrubber.text(value)
	}
	if c.dotEnv != nil {
		c.dotEnv = []byte(c.scrubber.text(string(c.dotEnv)))
	}
	c.scrubber.swapSecrets(c.theirEnv, c.Next.Env)
	s := &c.Next.Spec
	s.Command, s.Migration.Line = c.scrubber.words(s.Command), c.scrubber.text(s.Migration.Line)
	s.Build, s.Workers = c.scrubber.text(s.Build), maps.Clone(s.Workers)
	for name, line := range s.Workers {
		s.Workers[name] = c.scrubber.text(line)
	}
	return nil
}
