// This file tells of new symlinks that lead out of the deployed directory, since a deploy sends
// only the link.

package deploy

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// systemDirs are on each machine. A virtualenv links to its interpreter there.
var systemDirs = []string{"/bin", "/dev", "/etc", "/lib", "/run", "/sbin", "/tmp", "/usr"}

func noticeLinks(a *Application) {
	var links []manifest.Entry
	for _, e := range a.offered {
		if e.Target != "" && source.LeadsOut(e.Path, e.Target) && !spec.KeyWithin(e.Target, systemDirs...) && !spec.KeyWithin(e.Target, a.Mount) {
			links = append(links, e)
		}
	}
	if len(links) > 0 {
		live := livePaths(a)
		links = slices.DeleteFunc(links, func(e manifest.Entry) bool { return live[e.Path] })
	}
	if len(links) == 0 {
		return
	}
	others := ""
	if len(links) > 1 {
		others = fmt.Sprintf(" (one of %d such links)", len(links))
	}
	a.notice("The link %s leads out of the directory, to %s%s. Only the link is sent, so it is dead in the colony unless each machine has that path. "+
		"Put a copy in its place, or point it into the directory.", links[0].Path, links[0].Target, others)
}
