// This file tells the gateway of all directories that sites and services use, also those that do
// not run here. Each is known before a site above it is loaded.

package server

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

// setClaims tells the doors of all in a list, and of the definitions that are still served.
func setClaims(list *siteList, served []colonySite) {
	if list.Mount == "" && len(served) > 0 { // the consent has ended, but they are not unloaded yet
		return
	}
	entries := slices.Clone(list.Entries)
	for _, s := range served {
		entries = append(entries, s.entry)
	}
	all := slices.Clone(list.Services)
	var homes []spec.Claim // come last, so that none is taken for a site in that directory
	for _, e := range entries {
		var s spec.Site
		_ = json.Unmarshal(e.Value, &s) // what can be read of a refused one counts
		all = append(all, s.Claims()...)
		if s.Home != "" && strings.HasPrefix(s.PHP, s.Home+"/") {
			homes = append(homes, spec.Claim{Dir: s.Home, Use: spec.ForPHP})
		}
	}
	access.SetClaims(list.Mount, append(all, homes...))
}
