//go:build linux && !desk

package main

import (
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/human"
)

// shownDirs is how many directories of a list status prints; --json has more.
const shownDirs = 8

// showOffSite prints how much would outlive the near machines, and names what would not.
func showOffSite(w io.Writer, s *admin.Status) {
	o := s.OffSite
	if o == nil { // an older leader
		return
	}
	if len(o.Covered) == 0 && o.CoveredBytes+o.PendingBytes == 0 {
		line(w, "offsite", "nothing has a copy in a far zone or a bucket (honeyant help far)")
		return
	}
	line(w, "offsite", "%s", offSiteFigures(o))
	here := func(dir string) string {
		if len(s.Mounts) > 0 {
			dir = path.Join(s.Mounts[0].Path, dir)
		}
		return command.Clean(dir)
	}
	for _, u := range o.Uncovered[:min(len(o.Uncovered), shownDirs)] {
		except := ""
		if u.Path == "/" && len(o.Covered) > 0 {
			var dirs []string
			for _, dir := range o.Covered[:min(len(o.Covered), shownDirs)] {
				dirs = append(dirs, here(dir))
			}
			if more := len(o.Covered) + o.MoreCovered - len(dirs); more > 0 {
				dirs = append(dirs, fmt.Sprintf("and %d more", more))
			}
			except = ", except " + strings.Join(dirs, ", ")
		}
		line(w, "", "not covered: %s (%s)%s", here(u.Path), u.Reason, except)
	}
	switch more := len(o.Uncovered) + o.MoreUncovered - shownDirs; {
	case more > 0:
		line(w, "", "not covered: %d more (honeyant status --json)", more)
	case len(o.Uncovered) == 0 && o.UncoveredBytes > 0 && !o.Applying:
		line(w, "", "not covered: some data that only the trash or a snapshot has")
	}
}

// offSiteFigures rounds the share down, since it is a promise.
func offSiteFigures(o *admin.OffSiteStatus) string {
	if !o.Counted {
		return "counting what has a copy there"
	}
	text := "no file data yet"
	if o.Bytes > 0 {
		text = fmt.Sprintf("%s of %s is covered (%d%%)", human.Size(o.CoveredBytes), human.Size(o.Bytes), 100*o.CoveredBytes/o.Bytes)
	}
	if o.PendingBytes > 0 {
		text += ", " + human.Size(o.PendingBytes) + " on its way"
	}
	if o.UncoveredBytes > 0 {
		text += ", " + human.Size(o.UncoveredBytes) + " left out"
	}
	if o.Behind {
		text += "; the newest changes have not arrived yet"
	}
	if o.Applying && o.UncoveredBytes > 0 {
		text += "; a policy has not reached all its files yet"
	}
	return text
}
