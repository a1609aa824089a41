// This file spares a static site's visitors the wait for an install. While its gate is closed, a
// second gate leads them to a snapshot of the release that they had.

package spec

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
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

// IsStandIn reports whether a request has passed that gate.
func (g Gate) IsStandIn(pass *os.File) bool { return pass.Name() == string(g.StandIn()) }

// StaticRules stand for all that decides which files of a static site a visitor gets. A snapshot
// is served only under the rules that its release has had.
type StaticRules struct {
	Root string `json:"root"` // see Site
	Sum  string `json:"sum"`  // of the other settings
}

// StaticRules returns the zero value for any other site, and for one with its own Caddyfile lines.
// Those may look at the live directory.
func (s Site) StaticRules() StaticRules {
	if s.Root == "" || len(s.Caddy) > 0 {
		return StaticRules{}
	}
	s.Name, s.Internal, s.Release = "", false, Release{}
	text, _ := json.Marshal(s) // strings and numbers cannot fail
	return StaticRules{Root: s.Root, Sum: fmt.Sprintf("%.16x", sha256.Sum256(text))}
}
