// This file keeps visitors away from a new release until its health check has passed. While a
// change is marked Unvisited, only probes have reached the release. The leader clears the mark
// before any gateway admits visitors.

package spec

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// These bound the paths of --check, which each probe asks for.
const (
	MostChecks   = 10
	LongestCheck = 200
)

// GateNote is what a gate tells the gateway: the release, and the pages that must work in it.
type GateNote struct {
	Release
	Checks []string `json:"checks,omitempty"` // see AppSpec
	Fronts []string `json:"fronts,omitempty"` // see ReleaseRecord
	// Earlier is the sum of the files before, whose hashed assets are still served, or "".
	Earlier string `json:"earlier,omitempty"`
	// Guards is Site.SumOfGuards of a release in copies.
	Guards string `json:"guards,omitempty"`
	// These are set only at a Gate.StandIn. The snapshot has the release.
	Static   StaticRules `json:"static,omitzero"`
	Snapshot string      `json:"snapshot,omitempty"`
}

// SumOfGuards changes with the port of a site in copies, and with all that may keep visitors out.
// It is "" for any other site.
func (s Site) SumOfGuards() string {
	if !s.Release.InCopies() {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", s.Follow, s.Login, s.Headers, s.Caddy)))
}

// StaysOpen reports whether the gate need not close for a site's next release. With other guards it
// must, since the old release would be served without its login.
func (n *GateNote) StaysOpen(guards string) bool { return guards != "" && n.Guards == guards }

// KeepsOut reports whether this change keeps visitors from a release.
func (c *Change) KeepsOut(r Release) bool {
	return c.Unvisited && c.App == r.App && c.Release == r.Number
}

// HoldsBack is KeepsOut for the copies of a release, which serve once its change is to stay.
func (c *Change) HoldsBack(r Release) bool {
	return c.KeepsOut(r) && c.State != Failed && c.State != Kept
}

// IsUnvisited reports whether it is certain that no gate has let a visitor reach a release. That is
// final once no site names the release. It says nothing of jobs, shells or the service's own port.
func IsUnvisited(ctx context.Context, colony registry.Client, r Release) (bool, error) {
	all, err := registry.ListJSON[Change](ctx, colony, ChangePrefix)
	if err != nil && !errors.Is(err, honeyant.Corrupt) { // a damaged record must not keep all gates closed
		return false, err
	}
	return slices.ContainsFunc(all, func(c Change) bool { return c.KeepsOut(r) }), nil
}

// CheckPaths refuses what --check cannot ask a site for.
func CheckPaths(paths []string) error {
	if len(paths) > MostChecks {
		return fmt.Errorf("--check takes %d paths at most, since the gateways keep asking for each", MostChecks)
	}
	for _, path := range paths {
		_, err := url.ParseRequestURI(path)
		switch {
		case len(path) > LongestCheck:
			return fmt.Errorf("--check takes paths of %d bytes at most; choose a shorter one", LongestCheck)
		case err != nil, !strings.HasPrefix(path, "/"), strings.HasPrefix(path, "//"), strings.ContainsAny(path, " #"):
			return fmt.Errorf("--check %q: write a path as it follows the site's name in an address, such as /login", path)
		}
	}
	return nil
}
