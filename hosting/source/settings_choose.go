// This file lays a target over the top level of the settings, and the typed flags over both. No
// two targets can mean the same application.

package source

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

var (
	// ownKeys are those that no target inherits. An included file may have production's passwords.
	ownKeys = []string{"name", "site", "open-port", "allow-from", "include"}
	// rivals has for a key the one that says the opposite.
	rivals = map[string]string{
		CommandKey: "procfile", "procfile": CommandKey, "spa": "not-found", "not-found": "spa",
		"data": "code", "code": "data", "exclude": "include", "include": "exclude", "colony": "dir",
	}
)

// Chosen is what the SettingsFile gives to one deploy.
type Chosen struct {
	Target   string  `json:"target,omitempty"`
	FromFile Section `json:"from_file,omitempty"`
	// Typed has the keys of the command line.
	Typed spec.Named `json:"typed,omitempty"`
	// Renamed says that a typed --name means another application than the file's.
	Renamed bool `json:"renamed,omitempty"`
	// OtherApps has the names of the file's other applications.
	OtherApps []string `json:"other_apps,omitempty"`
	// OtherSites has the host names of the file's other applications, with their targets.
	OtherSites map[string]string `json:"other_sites,omitempty"`

	// Overruled has the settings over which a flag has won, wholly or in part.
	Overruled Section `json:"-"`
	// Withheld has the keys that do not count because of Renamed.
	Withheld []string `json:"-"`
}

// Gives reports whether a flag has its value from the file alone. c may be nil.
func (c *Chosen) Gives(key string) bool { return c != nil && c.FromFile.Has(key) && !c.Typed.Has(key) }

// IsSecond reports whether the deploy is of another application than that of the top level, whose
// secrets the directory may hold. c may be nil.
func (c *Chosen) IsSecond() bool { return c != nil && (c.Target != "" || c.Renamed) }

// MayName reports whether an application may be another one of the same file. A section without a
// name is known by its host names, and any application may be the one that --name has replaced.
func (c *Chosen) MayName(app string, sites []string) bool {
	for site := range c.OtherSites {
		if spec.FindSite(sites, site) >= 0 {
			return true
		}
	}
	return slices.Contains(c.OtherApps, app) || c.Renamed && len(c.OtherApps) == 0
}

// Lists reports whether an item of a flag comes from the file. c may be nil.
func (c *Chosen) Lists(key, item string) bool {
	return c != nil && hasItem(key, c.FromFile.Values(key), item)
}

func hasItem(key string, items []string, wanted string) bool {
	return slices.ContainsFunc(items, func(item string) bool { return itemID(key, item) == itemID(key, wanted) })
}

// itemID is the same for two items of a list that are about the same thing.
func itemID(key, item string) string {
	switch key {
	case "worker", "scale", "header":
		name, _, _ := strings.Cut(item, separators[key][:1])
		return strings.ToLower(strings.TrimSpace(name))
	case "site":
		name, _ := spec.SiteName(item) // the flag refuses a wrong one
		return spec.SiteID(name)
	case "data", "code", "publish":
		return path.Join("/", item)
	case "exclude", "include":
		if rest, isAnchored := strings.CutPrefix(item, "./"); isAnchored {
			return "/" + rest
		}
	}
	return item
}

// Choose returns the settings of a target beside some typed flags. addsUp tells the keys whose
// items are added to those of the level below. Any other key replaces its value there.
func (all Settings) Choose(target string, typed Section, addsUp func(key string) bool) (*Chosen, error) {
	targets := slices.Sorted(maps.Keys(all))[1:]
	_, isKnown := all[target]
	switch {
	case !isKnown && len(targets) == 0:
		return nil, fmt.Errorf("%s has no targets; see: honeyant help repository#targets", SettingsFile)
	case !isKnown:
		return nil, fmt.Errorf("%s has no target %q, only %s", SettingsFile, target, spec.Listed(targets))
	}
	c := &Chosen{Target: target, OtherSites: map[string]string{}}
	section := all.section(target, addsUp)
	c.FromFile, c.Overruled = section.under(typed, addsUp)
	if section.isRenamedBy(typed) {
		c.Renamed, c.OtherApps = true, section.Values("name")
		for _, s := range c.FromFile {
			if !s.isInherited() {
				c.Withheld = append(c.Withheld, s.Key)
			}
		}
		c.FromFile = c.FromFile.inherited()
	}
	for _, s := range typed {
		c.Typed = append(c.Typed, s.Key)
	}
	own := slices.Concat(c.FromFile, typed)
	switch {
	case len(targets) == 0 || own.Value("name") != "":
	case target == "":
		return nil, fmt.Errorf("%s has no name at its top level; add one, or choose a target, as with --target %s", SettingsFile, targets[0])
	default:
		return nil, fmt.Errorf("%s has no name for %s; add one there, or at the top level", SettingsFile, TargetText(target))
	}
	for _, name := range append(targets, "") {
		if name == target {
			continue
		}
		other := all.section(name, addsUp)
		err := checkApart(own, other, TargetText(target), TargetText(name))
		if app := typed.Value("name"); err != nil && target == "" && app != "" && app == other.Value("name") && app != section.Value("name") {
			err = fmt.Errorf("the top level cannot deploy %s, which %s gives to the target %s. Replace --name %[1]s with --target %[3]s", app, SettingsFile, name)
		}
		if err != nil {
			return nil, err
		}
		if app := other.Value("name"); app != "" && app != own.Value("name") {
			c.OtherApps = append(c.OtherApps, app)
		}
		for _, site := range other.sites() {
			c.OtherSites[site] = name
		}
	}
	return c, nil
}

// TargetText names a section for people.
func TargetText(target string) string {
	if target == "" {
		return "the top level"
	}
	return "the target " + target
}

// section returns that of a target with what it inherits.
func (all Settings) section(target string, addsUp func(string) bool) Section {
	top, own := all[""], all[target]
	if target == "" {
		return top
	}
	rest, _ := top.under(own, addsUp)
	inherited := rest.inherited()
	if name := top.Value("name"); name != "" && !own.Has("name") {
		inherited = slices.Insert(inherited, 0, Setting{Key: "name", Values: []string{name + "-" + target}})
	}
	return append(inherited, own...)
}

// isRenamedBy reports whether a typed --name means another application. A section without a name is
// known by its host names.
func (all Section) isRenamedBy(typed Section) bool {
	switch {
	case !typed.Has("name"):
		return false
	case all.Has("name"):
		return typed.Value("name") != all.Value("name")
	}
	isListed := func(site string) bool { return hasItem("site", all.sites(), site) }
	return len(all.sites()) > 0 && typed.Has("site") && !slices.ContainsFunc(typed.sites(), isListed)
}

// inherited returns the settings that also hold for another application.
func (all Section) inherited() Section {
	return slices.DeleteFunc(slices.Clone(all), func(s Setting) bool { return !s.isInherited() })
}

// isInherited takes a setting that has a value.
func (s Setting) isInherited() bool {
	switch s.Key {
	case "dotenv":
		isOn, _ := strconv.ParseBool(s.Values[0]) // the flag refuses any other word
		return !isOn
	case "login": // opening production must not open its staging copy
		return s.Values[0] != ""
	}
	return !slices.Contains(ownKeys, s.Key)
}

// under returns what stays of a section below another, and the settings that have lost something.
func (all Section) under(above Section, addsUp func(string) bool) (rest, overruled Section) {
	for _, s := range all {
		over, rival := above.Values(s.Key), above.Values(rivals[s.Key])
		kept := s
		switch {
		case addsUp(s.Key) && (!above.Has(s.Key) || len(over) > 0 && !slices.Contains(over, "")):
			kept.Values = slices.DeleteFunc(slices.Clone(s.Values), func(item string) bool { return hasItem(s.Key, slices.Concat(over, rival), item) })
		case above.Has(s.Key), len(rival) > 0 && rival[0] != "false":
			kept.Values = nil
		}
		if len(kept.Values) < len(s.Values) {
			overruled = append(overruled, s)
		}
		if len(kept.Values) > 0 {
			rest = append(rest, kept)
		}
	}
	return rest, overruled
}

// sites returns the host names, which a value may join by commas.
func (all Section) sites() (names []string) {
	for typed := range strings.SplitSeq(all.Value("site"), ",") {
		if name, err := spec.SiteName(typed); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// checkApart lets two sections share a name only in two colonies. Since two machines may be in one
// colony, both then need host names, by which the colony tells them apart.
func checkApart(own, other Section, ownText, otherText string) error {
	for _, site := range own.sites() {
		if hasItem("site", other.sites(), site) {
			return fmt.Errorf("%s cannot have %s, which %s gives to %s", ownText, site, SettingsFile, otherText)
		}
	}
	colony, otherColony := own.Value("colony"), other.Value("colony")
	isElsewhere := colony != "" && otherColony != "" && colony != otherColony && len(own.sites()) > 0 && len(other.sites()) > 0
	if name := own.Value("name"); name == other.Value("name") && !isElsewhere {
		return fmt.Errorf("%s cannot deploy %s, which %s gives to %s. Choose the right --target, or give each its own name", ownText, name, SettingsFile, otherText)
	}
	return nil
}

// Lacks returns the settings of an application that neither the file nor a flag has named.
func (c *Chosen) Lacks(remembered Section) (lacking Section) {
	for _, s := range remembered {
		switch {
		case c.Typed.Has(s.Key):
			continue
		case slices.Contains([]string{"site", "worker", "scale", "header", "publish", "data", "code", "exclude", "include"}, s.Key):
			s.Values = slices.DeleteFunc(slices.Clone(s.Values), func(item string) bool {
				return c.Lists(s.Key, item) || s.Key == "site" && hasItem(s.Key, c.FromFile.sites(), item) || s.Key == "include" && c.Lists("exclude", "!"+item)
			})
		case c.FromFile.Has(s.Key):
			continue
		}
		if len(s.Values) > 0 {
			lacking = append(lacking, s)
		}
	}
	return lacking
}
