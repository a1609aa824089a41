// This file makes the service of a release.

package supervisor

import (
	"path"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/source"
)

// Definition returns the service that runs a release as a user.
func Definition(named spec.Release, appSpec *spec.AppSpec, uid uint32) spec.Service {
	s := spec.Service{
		Path: spec.AppDir(named.App), Port: appSpec.Port, Command: appSpec.Command, Release: named,
		PortAccess: appSpec.PortAccess, OpenPorts: appSpec.OpenPorts, AllowFrom: appSpec.AllowFrom,
		StopSignal: "TERM", StopTimeout: failover.DefaultStopTimeout, Timeout: failover.DefaultTimeout,
	}
	if appSpec.Kind == spec.ComposeApp {
		s.Command = source.ComposeCommand(named.App)
		return s
	}
	s.SetOwnUser(uid)
	if IsOwnProgram(appSpec.Command[0]) { // the machines look for a program before the release is installed
		s.Command = append([]string{"env"}, appSpec.Command...)
	}
	return s
}

// IsOwnProgram reports whether a command's first word names a file of the application.
func IsOwnProgram(word string) bool { return strings.Contains(word, "/") && !path.IsAbs(word) }
