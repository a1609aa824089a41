// This file says which directories a site leaves out because another site or service uses them. The
// leader's warnings and each gateway both go by LeavesOut.

package spec

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/shell"
)

// ExposeOthers is the word of --expose by which a site serves the directories of others.
const ExposeOthers = "others"

// Use is what a directory is for. Gateways store the numbers.
type Use int

// The uses.
const (
	ForPages Use = iota // static files
	ForPHP
	ForDrive     // also S3 and SFTP
	ForOpenDrive // needs no login
	ForJob       // a service without a port, which may generate a site
	ForServer
	ForDatabase // by a recipe
)

// HasLogins reports whether the colony's users write there.
func (u Use) HasLogins() bool { return u == ForDrive || u == ForOpenDrive }

// IsService reports whether a service keeps its data there.
func (u Use) IsService() bool { return u >= ForJob }

func (u Use) String() string {
	switch {
	case u.IsService():
		return "a service"
	case u.HasLogins():
		return "a drive, S3 or SFTP"
	}
	return "another site"
}

// Claim is a directory of a site or service.
type Claim struct {
	Dir    string `json:"dir"`
	Use    Use    `json:"use"`
	Others bool   `json:"others,omitempty"` // see ExposeOthers
	// Deployed is for the site of an application, whose directory is its own.
	Deployed bool `json:"deployed,omitempty"`
}

// LeavesOut reports whether a site hides a directory of that use below its own.
func (c Claim) LeavesOut(inner Use) bool {
	switch {
	case inner == ForDatabase:
		return true
	case c.Others, inner == ForPages, inner == ForOpenDrive:
		return false
	}
	return inner != ForDrive || !c.Use.HasLogins()
}

// GivesAway reports whether a static or PHP site would publish another's files if both had the same
// directory. A PHP site may have its workers there.
func (c Claim) GivesAway(other Use) bool {
	return !c.Others && (other == ForDrive || other > ForJob || other == ForJob && c.Use == ForPages)
}

// ExposeCommand returns the command that lets the site serve the directories of others.
func (s Site) ExposeCommand() string {
	words := append(slices.Clip(s.Expose), ExposeOthers)
	return "honeyant site add " + shell.Word(s.Name) + " --expose " + strings.Join(words, ",") + " --replace"
}

// Claims returns the directories that the site serves.
func (s Site) Claims() []Claim {
	drive, others := ForDrive, slices.Contains(s.Expose, ExposeOthers)
	if s.Anonymous != "" {
		drive = ForOpenDrive
	}
	all := []Claim{{Dir: s.Root, Use: ForPages}, {Dir: s.PHP, Use: ForPHP}, {Dir: s.Dav, Use: drive}, {Dir: s.S3, Use: ForDrive}, {Dir: s.SFTP, Use: ForDrive}}
	for i := range all {
		all[i].Others, all[i].Deployed = others, s.Release.App != ""
	}
	return slices.DeleteFunc(all, func(c Claim) bool { return c.Dir == "" })
}

// Claim returns the service's directory.
func (s Service) Claim() Claim {
	switch {
	case s.Recipe != "":
		return Claim{Dir: s.Path, Use: ForDatabase}
	case s.Port != 0:
		return Claim{Dir: s.Path, Use: ForServer}
	}
	return Claim{Dir: s.Path, Use: ForJob}
}

// ServiceClaims returns the services' directories. A removed one leaves its data, and a restore
// takes a definition away for a time, so the records that outlast it count too. last
// stands in for a list that is damaged.
func ServiceClaims(ctx context.Context, colony registry.Client, last []Claim) (all []Claim, _ error) {
	for _, prefix := range []string{registry.Services, DataKey(""), PasswordKey("")} {
		entries, err := colony.List(ctx, prefix)
		if errors.Is(err, honeyant.Corrupt) { // it must not keep the sites from changing
			all = append(all, last...)
		} else if err != nil {
			return nil, err
		}
		for _, e := range entries {
			var s Service
			if prefix == registry.Services {
				_ = json.Unmarshal(e.Value, &s) // the key of a damaged one still has the path
			}
			s.Path = "/" + strings.TrimPrefix(e.Key, prefix)
			all = append(all, s.Claim())
		}
	}
	slices.SortStableFunc(all, func(a, b Claim) int { return strings.Compare(a.Dir, b.Dir) })
	return slices.CompactFunc(all, func(a, b Claim) bool { return a.Dir == b.Dir }), nil
}
