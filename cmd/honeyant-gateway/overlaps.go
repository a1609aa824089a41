// This file refuses overlapping sites, since the gateway runs as root and modes do not separate
// them. Unless asked for, no site publishes a whole drive and no drive can change PHP files. An
// overlap that is already stored can still be changed.

package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/server"
)

// siteClaim is a directory of an addition, without symlinks.
type siteClaim struct {
	spec.Claim
	name string
}

func claimsOf(all []server.Addition) (claims []siteClaim) {
	for _, a := range all {
		for _, c := range a.Claims() {
			c.Dir = realPath(c.Dir)
			claims = append(claims, siteClaim{c, a.Names()[0]})
		}
	}
	return claims
}

// checkOverlaps judges the additions as they would be after a change.
func checkOverlaps(stored, next []server.Addition) error {
	before, after := claimsOf(stored), claimsOf(next)
	isOld := func(c siteClaim) bool {
		return slices.ContainsFunc(before, func(old siteClaim) bool { return old.Claim == c.Claim })
	}
	for _, site := range after {
		isOpen := slices.ContainsFunc(after, func(c siteClaim) bool { return c.Dir == site.Dir && c.Use == spec.ForOpenDrive })
		for _, drive := range after {
			switch {
			case !drive.Use.HasLogins(), isOld(site) && isOld(drive):
			case site.Use == spec.ForPHP && !drive.Others && (within(site.Dir, drive.Dir) || within(drive.Dir, site.Dir)):
				return command.Usagef("the users of %s could put their own code into the PHP site %s, and this machine would run it. "+
					"Keep them in directories side by side, or add %[1]s with --expose others", drive.name, site.name)
			case !site.Use.HasLogins() && site.Dir == drive.Dir && site.GivesAway(drive.Use) && !isOpen:
				return command.Usagef("%s would publish all files of %s in %s. Serve a subdirectory, or add %[1]s with --expose others", site.name, drive.name, site.Dir)
			}
		}
		if site.Use == spec.ForPages && !site.Others && !isOld(site) && !isOpen {
			if err := (spec.Site{Root: site.Dir}).CheckMark(); err != nil {
				return command.Usage(err)
			}
		}
	}
	return nil
}

// markPrivate keeps sites out of the directories of some additions. It warns where a mark is needed
// and cannot be stored.
func markPrivate(additions, all []server.Addition) {
	sites := claimsOf(all)
	claims := claimsOf(additions)
	for _, c := range claims {
		isDriveThere := func(other siteClaim) bool { return other.Dir == c.Dir && other.Use.HasLogins() }
		if c.Use == spec.ForPHP && slices.ContainsFunc(claims, isDriveThere) { // as the gateway chooses
			continue
		}
		err := c.Mark()
		if err == nil || os.IsNotExist(err) {
			continue
		}
		for _, site := range sites {
			if !site.Use.HasLogins() && site.Dir != c.Dir && within(c.Dir, site.Dir) && site.LeavesOut(c.Use) {
				fmt.Fprintln(os.Stderr, "Warning: "+command.Clean(fmt.Sprintf("%s publishes %s, which cannot be marked as private: %v. Move it out of %s.", site.name, c.Dir, err, site.Dir)))
			}
		}
	}
}
