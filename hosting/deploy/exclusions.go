// This file applies remembered exclusions, which outlast failed releases and rollbacks. An
// exclusion removes a live file only in a deploy that names it, and no rollback brings an excluded
// file back.

package deploy

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

// searchedData bounds the search for excluded files among the data, which may have millions.
const searchedData = 20_000

// lineFor returns the last remembered inclusion or exclusion that covers a file, or "".
func lineFor(lines []string, name string, wantInclusion bool) string {
	for _, line := range slices.Backward(lines) {
		line, isInclusion := strings.CutPrefix(line, "!")
		p, _ := source.ParsePatterns(".", line) // a deploy has checked it
		if isInclusion == wantInclusion && p.Covers(name) {
			return line
		}
	}
	return ""
}

// checkRemoved refuses to repeat in silence what may have made an earlier release fail.
func (a picker) checkRemoved(removed []string, r *source.Request) error {
	typed, _ := source.ParsePatterns(".", r.Exclude...) // chooseExclusions has checked them
	code := spec.PathsOf(a.roles.Code)
	for _, name := range removed {
		isNamed := typed.Covers(name) || r.Checkout.Excluded.Covers(name) || name == r.EnvFile || code.Covers(name)
		if isNamed || !a.excluded.Covers(name) {
			continue
		}
		if line := lineFor(a.App.Exclude, name, false); line != "" && !r.Settings.Lists("exclude", line) {
			return refusal("nothing was changed. The colony remembers --exclude %s, but the live release still has %s. "+
				"To remove that file, repeat the flag. To go on sending it, add --include %[1]s", shell.Word(line), printable([]string{name})[0])
		}
	}
	return nil
}

// tellOfExcludedData names the files that a person may expect an exclusion to remove.
func (a picker) tellOfExcludedData(tree *release.Tree, r *source.Request) {
	typed, _ := source.ParsePatterns(".", r.Exclude...) // as above
	var found []string
	seen := 0
	for _, data := range a.roles.Data {
		if len(typed) == 0 || typed.Covers(data) || typed.Match(data, true) { // it only says not to send them
			continue
		}
		_ = fs.WalkDir(tree.Dir.FS(), data, func(name string, d fs.DirEntry, err error) error { // this is only advice
			seen++
			switch {
			case err != nil || seen > searchedData || len(found) > namedConflicts:
				return fs.SkipAll
			case !typed.Match(name, d.IsDir()):
				return nil
			}
			found = append(found, a.Dir()+"/"+name)
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		})
	}
	if len(found) > 0 {
		a.Say("--exclude removes no data, so these paths stay, and a site may serve them. Delete them with rm on a machine of the colony:" + listPaths(printable(found)))
	}
}

// dropExcluded takes from an earlier release what has been left out since. It spares the .env,
// which no site serves and without which the program may not start.
func (a picker) dropExcluded(m, live *manifest.Manifest, next *spec.ReleaseRecord) {
	remembered, _ := source.ParsePatterns(".", a.App.Exclude...) // a deploy has checked them
	patterns := slices.Concat(source.Patterns(live.Excluded), remembered)
	excluded, ignored, isLive := patterns.Roots(m.Entries), spec.PathsOf(m.Ignored), spec.Paths{}
	for _, e := range live.Entries {
		isLive[e.Path] = true
	}
	var dropped []string
	m.Excluded = live.Excluded // for the next rollback
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool {
		isLocal := !e.IsDir() && ignored.Covers(e.Path) && source.IsLocalSetting(e.Path) && !isForProduction(e.Path) && !patterns.Spells(e.Path)
		if isLive[e.Path] || e.Path == source.EnvFile || !isLocal && !excluded.Covers(e.Path) {
			return false
		}
		if !e.IsDir() {
			dropped = append(dropped, e.Path)
		}
		return true
	})
	isOverride := func(name string) bool { return path.Dir(name) == "." && source.IsOverride(name) }
	if next.Spec.Kind == spec.ComposeApp && slices.ContainsFunc(dropped, isOverride) { // the earlier port may be the override's
		next.Spec.Port, next.Spec.AskedPort = a.Current.Spec.Port, a.Current.Spec.AskedPort
	}
	if len(dropped) > 0 {
		a.Say(fmt.Sprintf("Skips    %s: excluded since, or local settings. A deploy with --include PATH brings such a file back.", someOf(printable(dropped))))
	}
}
