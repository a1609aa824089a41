// This file reads --copies, which lets several machines run an application at once.

package deploy

import (
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func chooseCopies(a *Application, s *spec.AppSpec, r *source.Request) error {
	if r.Copies != nil {
		s.Copies = *r.Copies
	}
	switch {
	case s.Copies == 0:
		return nil
	case s.Kind == spec.PHPApp:
		return refusal("PHP already runs on each machine that serves sites; leave --copies out")
	case s.Kind == spec.StaticApp:
		return refusal("each machine that serves sites already serves static files; leave --copies out")
	}
	return a.needLevel(feature.RunsInCopies, "--copies")
}

// hasOwner reports whether one machine alone may change the application's directory.
func (a *Application) hasOwner() bool { return a.Live.Service != nil && !a.Live.Release.InCopies() }
