// This file chooses an application's name if none was typed. A guess never leads to another
// project's application, although many have a directory called dist.

package deploy

import (
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// outputDirs are named by a build tool, not after their project.
var outputDirs = []string{"_site", "build", "dist", "out", "public"}

var notInName = lazyregexp.New(`[^a-z0-9]+`)

func chooseName(r *source.Request, known []spec.App, live map[string]spec.LiveApp) (string, error) {
	if r.Name != "" {
		if !spec.IsAppName(r.Name) {
			return "", refusal("--name %q: use up to 32 small letters, digits and dashes, such as shop", r.Name)
		}
		return r.Name, nil
	}
	var fromHere, notRemoved []string
	var owner string // of one of the sites
	clones := 0
	name, origin := nameOf(r.Source), r.Checkout.Git.Origin
	for _, a := range known {
		if servesOneOf(live[a.Name], r.Sites) && (a.Source == r.Source || a.Name == name) {
			return a.Name, nil
		}
		if servesOneOf(live[a.Name], r.Sites) {
			owner = a.Name
		}
		isRemoved := a.Worked != 0 && live[a.Name].Release.Number == 0
		if origin != "" && a.Origin == origin && (!isRemoved || a.Name == name) {
			clones++
		}
		if a.Source != r.Source {
			continue
		}
		fromHere = append(fromHere, a.Name)
		if !isRemoved {
			notRemoved = append(notRemoved, a.Name)
		}
	}
	if len(notRemoved) > 0 {
		fromHere = notRemoved
	}
	switch taken := slices.IndexFunc(known, func(a spec.App) bool { return a.Name == name }); {
	case len(fromHere) > 1:
		return "", refusal("this directory was deployed as %s; choose with --name", spec.Listed(fromHere))
	case len(fromHere) == 1 && len(r.Sites) > 0 && len(live[fromHere[0]].Sites) > 0:
		return "", refusal("this directory is the application %s, which has other sites. To give it one more name, add --name %[1]s. For a second application, choose another --name", fromHere[0])
	case len(fromHere) == 1:
		return fromHere[0], nil
	case taken >= 0 && clones == 1 && known[taken].Origin == origin && len(r.Sites) == 0:
		return name, nil
	case owner != "":
		return "", refusal("the application %s has that site. To update that application from this directory, add --name %[1]s", owner)
	case taken >= 0:
		return "", refusal("the application %s was deployed from %s. To update it from here, add --name %[1]s. For a new application, choose another --name", name, known[taken].Source)
	case !spec.IsAppName(name):
		return "", refusal("name the application, such as: --name shop")
	}
	return name, nil
}

func servesOneOf(live spec.LiveApp, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return spec.FindSite(siteNames(live), name) >= 0 })
}

func siteNames(live spec.LiveApp) (names []string) {
	for _, s := range live.Sites {
		names = append(names, s.Name)
	}
	return names
}

func nameOf(source string) string {
	if slices.Contains(outputDirs, path.Base(source)) {
		source = path.Dir(source)
	}
	return strings.Trim(notInName.ReplaceAllString(strings.ToLower(path.Base(source)), "-"), "-")
}
