// The leader warns of what a site leaves out, and each gateway leaves it out.
// Invariant: both go by LeavesOut.

package hosting

import "slices"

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

// Claims returns the directories that the site serves.
func (s Site) Claims() []Claim {
	drive, others := ForDrive, slices.Contains(s.Expose, ExposeOthers)
	if s.Anonymous != "" {
		drive = ForOpenDrive
	}
	all := []Claim{{s.Root, ForPages, others}, {s.PHP, ForPHP, others}, {s.Dav, drive, others}, {s.S3, ForDrive, others}, {s.SFTP, ForDrive, others}}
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
