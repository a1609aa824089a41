// This file merges the flags of `gateway add` into a stored site. Names that end up with different
// flags become separate additions.

package server

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// Merge returns what the flags make of the stored additions that they name.
func (s Source) Merge(stored []Addition, named spec.Named) (all []Addition, _ error) {
	find := func(name string) (Addition, bool) {
		i := slices.IndexFunc(stored, func(a Addition) bool { return a.Has(name) })
		if i < 0 {
			return Addition{}, false
		}
		return stored[i], true
	}
	sites, err := spec.MergeSites(s.asSites(), named, func(name string) (spec.Site, bool) {
		a, known := find(name)
		site := Source(a).asSite(name)
		site.SFTP, site.SFTPListen = a.SFTP, a.SFTPListen
		return site, known
	})
	if err != nil {
		return nil, err
	}
	var sharedUsers string // a new name gets the users file of the names beside it
	for _, site := range sites {
		before, _ := find(site.Name)
		sharedUsers = cmp.Or(sharedUsers, before.Users)
	}
	hasUsers := slices.ContainsFunc(sites, spec.Site.NeedsUsers)
	for i, site := range sites {
		one := sourceOf(site)
		if i < len(s.Site) {
			one.Site = []string{site.Name}
		}
		switch before, known := find(site.Name); {
		case !site.NeedsUsers() && hasUsers:
		case named.Has("users") || s.Users != "":
			one.Users = s.Users
		case !site.NeedsUsers():
		case known:
			one.Users = before.Users
		default:
			one.Users = sharedUsers
		}
		adds, err := one.Additions()
		if err != nil {
			return nil, err
		}
		all = joined(all, adds)
	}
	return all, nil
}

// sourceOf is the reverse of asSite, without the name.
func sourceOf(s spec.Site) Source {
	return Source{
		Root: s.Root, PHP: s.PHP, To: s.To, Follow: s.Follow, Dav: s.Dav, S3: s.S3, SFTP: s.SFTP, SFTPListen: s.SFTPListen,
		Anonymous: s.Anonymous, Internal: s.Internal, Expose: s.Expose, Private: s.Private,
		Dashboard: s.Dashboard, Terminal: s.Terminal, Admins: s.Admins, SiteOptions: s.SiteOptions,
	}
}

// joined appends additions. One with the flags of an earlier one only adds its names to that.
func joined(all, more []Addition) []Addition {
	for _, a := range more {
		i := slices.IndexFunc(all, func(other Addition) bool { return other.Flags() == a.Flags() })
		if i < 0 {
			all = append(all, a)
		} else {
			all[i].Site = append(all[i].Site, a.Site...)
		}
	}
	return all
}
