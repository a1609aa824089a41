// A site must leave out the directories of others, also of those that do not run here or now.
// Invariant: the doors know of each directory before a site above it is loaded.

package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/gateway/internal/access"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// fetchServices returns the services' directories. A removed one leaves its data, and a restore
// takes a definition away for a time, so the records that outlast it count too.
func (f *follower) fetchServices(ctx context.Context, last []hosting.Claim) (all []hosting.Claim, _ error) {
	for _, prefix := range []string{registry.Services, hosting.DataKey(""), hosting.PasswordKey("")} {
		entries, err := f.registry.List(ctx, prefix)
		if errors.Is(err, honeyant.Corrupt) { // it must not keep the sites from changing
			all = append(all, last...)
		} else if err != nil {
			return nil, err
		}
		for _, e := range entries {
			var s hosting.Service
			if prefix == registry.Services {
				_ = json.Unmarshal(e.Value, &s) // the key of a damaged one still has the path
			}
			s.Path = "/" + strings.TrimPrefix(e.Key, prefix)
			all = append(all, s.Claim())
		}
	}
	slices.SortStableFunc(all, func(a, b hosting.Claim) int { return strings.Compare(a.Dir, b.Dir) })
	return slices.CompactFunc(all, func(a, b hosting.Claim) bool { return a.Dir == b.Dir }), nil
}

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
	var homes []hosting.Claim // come last, so that none is taken for a site in that directory
	for _, e := range entries {
		var s hosting.Site
		_ = json.Unmarshal(e.Value, &s) // what can be read of a refused one counts
		all = append(all, s.Claims()...)
		if s.Home != "" && strings.HasPrefix(s.PHP, s.Home+"/") {
			homes = append(homes, hosting.Claim{Dir: s.Home, Use: hosting.ForPHP})
		}
	}
	access.SetClaims(list.Mount, append(all, homes...))
}
