package controller

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	// ServiceTrial is how long a changed service may fail, unless its request says otherwise.
	ServiceTrial = 2 * time.Minute
	// SiteTrial is the same for a site. It outlasts a probe that gets no answer, and the next one.
	SiteTrial = 45 * time.Second
	// LongestTrial bounds Request.Trial.
	LongestTrial = 24 * time.Hour
	// FirstStart is the least trial of a service that has nothing to go back to.
	FirstStart = 15 * time.Minute
	// Steady is how long a service must answer before its command may say that it runs.
	Steady = 5 * time.Second
	// Watch is how long a change must work without a break to be kept.
	Watch = time.Minute

	// maxSteps keeps the record of a change within one entry.
	maxSteps = 2000
)

// Call runs one of the leader's commands. See api.Client.Call.
type Call = func(ctx context.Context, method string, params, result any) error

// Request is a change that is made whole or not at all. Paths are from the volume's root.
type Request struct {
	// ID makes it safe to repeat a request. A Client chooses it if it is empty.
	ID string `json:"id,omitempty"`

	Sites    []spec.Site       `json:"sites,omitempty"`
	Services []spec.Service    `json:"services,omitempty"`
	Provider *spec.DNSProvider `json:"provider,omitempty"`

	// Drop has the keys of definitions to remove. Such sites go first, and come back last.
	Drop []string `json:"drop,omitempty"`

	// These name stored services. Await only watches them. Pause stands alone: it stops them until
	// Resume, or until nobody asks for the change any more.
	Await   []string `json:"await,omitempty"`
	Restart []string `json:"restart,omitempty"`
	Pause   []string `json:"pause,omitempty"`
	// Hold is the part of a pause that names an application's sites. Their requests wait.
	Hold []string `json:"hold,omitempty"`
	// Migration and Upgrade say what a pause is for.
	Migration bool `json:"migration,omitempty"`
	Upgrade   bool `json:"upgrade,omitempty"`
	// Ends is the ID of a pause. This change takes the place of what that would bring back.
	Ends string `json:"ends,omitempty"`
	// Repause brings the pause of a procedure back if the change fails before it has worked.
	Repause bool `json:"repause,omitempty"`

	Replace bool          `json:"replace,omitempty"` // sites of the same names
	Import  bool          `json:"import,omitempty"`  // a machine gives these sites up once they work
	Keep    bool          `json:"keep,omitempty"`    // even if it fails
	Trial   time.Duration `json:"trial_nanoseconds,omitempty"`

	// Unvisited means that the release is new, so its visitors wait until it works.
	Unvisited bool `json:"unvisited,omitempty"`

	// Mount is where the caller has the volume, for messages.
	Mount string `json:"mount,omitempty"`
	// Actual says where directories lead through symlinks. The leader may have no mount.
	Actual map[string]string `json:"actual,omitempty"`
}

// Reply answers a Request that is not refused.
type Reply struct {
	// Unresolved are directories that Request.Actual lacks. Nothing was checked or changed then.
	Unresolved []string `json:"unresolved,omitempty"`
	Warnings   []string `json:"warnings,omitempty"`
}

// Keys returns the entries of the registry that the request names.
func (r *Request) Keys() (keys []string) {
	for _, s := range r.Sites {
		keys = append(keys, s.Key())
	}
	for _, s := range r.Services {
		keys = append(keys, spec.ServiceKey(s.Path))
	}
	for _, paths := range [][]string{r.Await, r.Restart, r.Pause} {
		for _, path := range paths {
			keys = append(keys, spec.ServiceKey(path))
		}
	}
	for _, name := range r.Hold {
		keys = append(keys, spec.SiteKey(name))
	}
	if r.Provider != nil {
		keys = append(keys, spec.DNSProviderKey)
	}
	return append(keys, r.Drop...)
}

func (r *Request) isPause() bool { return len(r.Pause)+len(r.Hold) > 0 }

func invalid(format string, args ...any) error {
	return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(format, args...))
}
