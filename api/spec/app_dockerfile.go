// This file has what is special about an application that runs by a lone Dockerfile. It is stored
// as a Compose project.

package spec

import "fmt"

// DockerfileApp is the kind that people see for such an application. It is never stored.
const DockerfileApp AppKind = "dockerfile"

// ShownKind returns the kind for people and for reports.
func (s *AppSpec) ShownKind() AppKind {
	if s.Dockerfile {
		return DockerfileApp
	}
	return s.Kind
}

// ImageBuildMark begins each line that the build of a release's image adds to the service's log.
func ImageBuildMark(release int) string { return fmt.Sprintf("build %d | ", release) }

// ImageBuildEndLine is what that log says after the last of them.
func ImageBuildEndLine(release int) string {
	return fmt.Sprintf("the build for release %d has ended", release)
}
