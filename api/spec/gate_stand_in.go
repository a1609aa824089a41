// This file spares a static site's visitors the wait for an install. While its gate is closed, a
// second gate leads them to a snapshot of the release that they had.

package spec

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
)

const standInSuffix = ".stand-in"

// StandIn returns the gate that leads to the snapshot. Its note is that of the earlier release.
func (g Gate) StandIn() Gate { return g + standInSuffix }

// CloseStandIn does not wait for the requests that run, since no install changes a snapshot.
func (g Gate) CloseStandIn() error { return os.RemoveAll(string(g.StandIn())) }

// EnterOrStandIn is Enter for a request that a snapshot may answer.
func (g Gate) EnterOrStandIn(ctx context.Context) (pass *os.File, waited bool, _ error) {
	return enter(ctx, g, g.StandIn())
}

// IsStandIn reports whether a request has passed the gate of StandIn.
func (g Gate) IsStandIn(pass *os.File) bool { return pass.Name() == string(g.StandIn()) }

// StaticRules stand for all that decides who gets which files of a static application. A snapshot
// is served only under the rules that its release has had. The zero value allows none.
type StaticRules struct {
	Root string `json:"root"` // see Site
	Sums string `json:"sums"` // one for each site, with its name and its settings
}

// RulesOf takes the sites of an application. Caddyfile lines rule a snapshot out, since they may
// look at the live directory.
func RulesOf(sites ...Site) (rules StaticRules) {
	var sums []string
	for _, s := range sites {
		if s.Root == "" || s.Root != sites[0].Root || len(s.Caddy) > 0 {
			return StaticRules{}
		}
		s.Release = Release{}
		text, _ := json.Marshal(s) // strings and numbers cannot fail
		rules.Root, sums = s.Root, append(sums, fmt.Sprintf("%.16x", sha256.Sum256(text)))
	}
	slices.Sort(sums)
	rules.Sums = strings.Join(sums, " ")
	return rules
}

// Cover reports whether a site is one of those with the rules.
func (r StaticRules) Cover(s Site) bool {
	return slices.Contains(strings.Fields(r.Sums), RulesOf(s).Sums)
}
