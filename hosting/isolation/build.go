// This file tells a build's processes from the application's others, which have the same user.

package isolation

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// BuildScope begins the name of a build's unit.
	BuildScope = "honeyant-build-"
	// BuildScore makes a build go before any application when memory runs out.
	BuildScore = mostScore
)

func isBuilding(p proc.Process) bool {
	return slices.ContainsFunc(p.Cgroups(), func(g proc.Cgroup) bool { return strings.Contains(g.Path, "/"+BuildScope) })
}
