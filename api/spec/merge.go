// This file merges the flags of a command into a stored definition. A flag that is left out keeps
// its value, since it may be a login.

package spec

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/shell"
)

// NoLines is the value of --caddy that removes the earlier lines. An empty value cannot mean that,
// because it is also what "$(cat FILE)" gives for a mistyped name.
const NoLines = "none"

// Named lists the flags that a command was given, so that an empty value differs from none.
type Named []string

// Has reports whether the command was given the flag.
func (n Named) Has(flag string) bool { return slices.Contains(n, flag) }

// flagValues has pointers to the fields of a definition, by the names of their flags.
type flagValues map[string]any

// keep copies the values of all flags that are not named.
func (v flagValues) keep(before flagValues, named Named) {
	for flag, field := range v {
		if !named.Has(flag) {
			reflect.ValueOf(field).Elem().Set(reflect.ValueOf(before[flag]).Elem())
		}
	}
}

// set returns the flags that have a value.
func (v flagValues) set() (named Named) {
	for flag, field := range v {
		if !reflect.ValueOf(field).Elem().IsZero() {
			named = append(named, flag)
		}
	}
	return named
}

func (s *Site) flagValues() flagValues {
	return flagValues{
		"root": &s.Root, "php": &s.PHP, "to": &s.To, "follow": &s.Follow, "redirect": &s.Redirect, "dav": &s.Dav, "s3": &s.S3,
		"sftp": &s.SFTP, "sftp-listen": &s.SFTPListen,
		"anonymous": &s.Anonymous, "dashboard": &s.Dashboard, "terminal": &s.Terminal, "admin": &s.Admins,
		"expose": &s.Expose, "private": &s.Private, "publish": &s.Publish, "internal": &s.Internal,
		"spa": &s.SPA, "clean-urls": &s.CleanURLs, "not-found": &s.NotFound,
		"header": &s.Headers, "login": &s.Login, "deadline": &s.Deadline, "max-upload": &s.MaxUpload, "caddy": &s.Caddy,
	}
}

// Merge returns the site that these typed flags make of an earlier one, which may be the zero Site.
// A flag with a value counts as named. The caller checks the result.
func (s Site) Merge(before Site, named Named) (_ Site, err error) {
	named = slices.Concat(named, s.flagValues().set())
	s.Caddy, err = mergeLines(s.Caddy, before.Caddy)
	if err != nil {
		return s, err
	}
	s.Headers = mergeHeaders(s.Headers, before.Headers)
	if slices.Contains(s.Publish, "") && before.Private == PublishPrivate {
		before.Private = HidePrivate
	}
	s.Publish = mergePublished(s.Publish, before.Publish, cmp.Or(s.Root+s.PHP, before.Root+before.PHP))
	s.Login = s.Visitors()
	stored := before
	before = before.withoutAlternatives(s)
	trial := s
	trial.flagValues().keep(before.flagValues(), named)
	before = before.fitting(trial)
	s.flagValues().keep(before.flagValues(), named)
	return s, s.checkOpenings(stored, named)
}

// checkOpenings refuses to carry a flag that opens one directory over to another.
func (s Site) checkOpenings(before Site, named Named) error {
	refuse := func(flag, value, dir string) error {
		return fmt.Errorf("it is there already, and its --%[1]s %[2]s would now hold for %[3]s. "+
			"To change it, give --replace with either --%[1]s %[2]s or --%[1]s ''", flag, value, dir)
	}
	if s.Anonymous != "" && !named.Has("anonymous") && !isAmong(s.Dav, before.Dav) {
		return refuse("anonymous", s.Anonymous, s.Dav)
	}
	if dir := s.Root + s.PHP; len(s.Publish) > 0 && dir != "" && !named.Has("publish") && !isAmong(dir, before.Root, before.PHP) {
		return refuse("publish", shell.Word(s.Publish[0]), dir)
	}
	for _, dir := range s.Directories() {
		if len(s.Expose) > 0 && !named.Has("expose") && !isAmong(dir, before.Directories()...) {
			return refuse("expose", strings.Join(s.Expose, ","), dir)
		}
	}
	return nil
}

// isAmong takes a directory as it was typed.
func isAmong(dir string, stored ...string) bool {
	full, err := filepath.Abs(dir)
	return err == nil && slices.Contains(stored, full)
}

// LostGuards returns the flags that protect a site, and that another definition of it lacks.
func (s Site) LostGuards(next Site) string {
	var lost Site
	if len(next.Login) == 0 {
		lost.Login = s.Login
	}
	lost.Internal = s.Internal && !next.Internal
	lost.Caddy = missingLines(s.Caddy, next.Caddy)
	return lost.Flags()
}

// LockedOut returns a warning about the users whom a new --login leaves out, or "".
func (o SiteOptions) LockedOut(next SiteOptions) string {
	lost := missingLines(o.Login, next.Login)
	if len(lost) == 0 || len(next.Login) == 0 {
		return ""
	}
	return fmt.Sprintf("%s will no longer get in, because --login replaces the whole list. To admit all: --login %s",
		Listed(lost), shell.Word(strings.Join(slices.Concat(lost, next.Login), ",")))
}

// withoutAlternatives drops the flags that typed ones stand in for, as --php does for --root.
func (s Site) withoutAlternatives(typed Site) Site {
	if typed.Kinds() > 0 {
		s.Root, s.PHP, s.To, s.Follow, s.Redirect = "", "", nil, "", ""
	}
	if typed.Kinds() > 0 && typed.Dav+typed.S3 == "" { // those two can share a site
		s.Dav, s.S3 = "", ""
	}
	if typed.SPA || typed.NotFound != "" {
		s.SPA, s.NotFound = false, ""
	}
	return s
}

// fitting drops the flags that mean nothing for what the next site serves. A login stays, so the
// check refuses the site until a person has removed it.
func (s Site) fitting(next Site) Site {
	if next.Kinds() == 0 { // an application's flags do not say what it serves
		return s
	}
	if next.Root == "" {
		s.SPA, s.CleanURLs, s.NotFound = false, false, ""
		s.Expose = slices.DeleteFunc(slices.Clone(s.Expose), func(word string) bool { return word == "php" })
	}
	if next.Root+next.PHP == "" {
		s.Private, s.Publish = "", nil
	}
	if next.Root+next.PHP+next.Dav+next.S3+next.SFTP == "" {
		s.Expose = nil
	}
	if next.Dav == "" {
		s.Anonymous, s.Dashboard, s.Terminal, s.Admins = "", "", "", nil
	}
	if next.PHP+next.Follow == "" && len(next.To) == 0 {
		s.Deadline, s.MaxUpload = 0, 0
	}
	return s
}

// mergeHeaders replaces each earlier header by the typed one of its name. An empty entry removes
// all earlier ones.
func mergeHeaders(typed, before []string) (all []string) {
	if !slices.Contains(typed, "") {
		all = slices.Clone(before)
	}
	earlier := len(all)
	replaced := map[int]bool{}
	for _, line := range typed {
		name, _, _ := Header(line)
		i := slices.IndexFunc(all[:earlier], func(old string) bool {
			oldName, _, _ := Header(old)
			return strings.EqualFold(name, oldName)
		})
		switch {
		case line == "":
		case i >= 0 && !replaced[i]:
			all[i], replaced[i] = line, true
		default: // the check refuses a name that is typed twice
			all = append(all, line)
		}
	}
	return all
}

// mergeLines takes the typed lines as the whole list, since their order and their blocks matter.
// Any earlier line may close a path, so none goes without NoLines.
func mergeLines(typed, before []string) ([]string, error) {
	switch {
	case len(typed) == 0:
		return before, nil
	case slices.Equal(typed, []string{NoLines}):
		return nil, nil
	case typed[0] == NoLines:
		return typed[1:], nil
	}
	lost := missingLines(before, typed)
	if len(lost) > 0 {
		return nil, fmt.Errorf("the site would lose these lines of --caddy:\n  %s\nTo keep them, give them too. To drop them, put --caddy %s before your lines",
			strings.Join(lost, "\n  "), NoLines)
	}
	return typed, nil
}

func missingLines(before, now []string) []string {
	return slices.DeleteFunc(slices.Clone(before), func(line string) bool { return slices.Contains(now, line) })
}

// MergeSites merges the sites of one command with the stored ones, which find returns by name. A
// new name becomes like the known names beside it, and so gets their login.
func MergeSites(typed []Site, named Named, find func(name string) (Site, bool)) ([]Site, error) {
	merged := make([]Site, len(typed))
	var models []Site
	var fresh []int
	for i, s := range typed {
		before, known := find(s.Name)
		if !known && s.Name != SFTP {
			fresh = append(fresh, i)
		}
		var err error
		merged[i], err = s.Merge(before, named)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		if known && s.Name != SFTP {
			models = append(models, merged[i])
		}
	}
	if len(models) == 0 {
		return merged, nil
	}
	for _, i := range fresh {
		if slices.ContainsFunc(models, func(s Site) bool { return s.Flags() != models[0].Flags() }) {
			return nil, fmt.Errorf("%s is new, and the sites beside it have different flags. Name it together with only the one that it should be like", typed[i].Name)
		}
		merged[i] = models[0]
		merged[i].Name = typed[i].Name
		merged[i].Internal = typed[i].Internal || models[0].Internal && merged[i].TLS()
	}
	return merged, nil
}

func (s *Service) flagValues() flagValues {
	return flagValues{
		"open-port": &s.PortAccess, "allow-from": &s.AllowFrom,
		"port": &s.Port, "user": &s.User, "up": &s.Up, "down": &s.Down,
		"stop-signal": &s.StopSignal, "stop-timeout": &s.StopTimeout, "timeout": &s.Timeout,
	}
}

// Merge returns the service that these typed flags make of an earlier one. Another recipe brings
// its own port, user and way to stop.
func (s Service) Merge(before Service, named Named) Service {
	if s.Recipe == "" && len(s.Command) == 0 {
		s.Recipe, s.Command = before.Recipe, before.Command
	}
	if s.Recipe != "" && s.Recipe != before.Recipe {
		named = slices.Concat(named, Named{"port", "user", "stop-signal", "stop-timeout"})
	}
	if named.Has("own-user") {
		named = slices.Concat(named, Named{"user"})
	}
	if !named.Has("user") {
		s.UID, s.GID = before.UID, before.GID
	}
	if !named.Has("open-port") {
		s.OpenPorts = before.OpenPorts
	}
	s.flagValues().keep(before.flagValues(), named)
	return s
}
