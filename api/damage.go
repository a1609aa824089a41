package api

// A disk that has damaged data changes no exit code, but nothing may look as if all were well.

import (
	"slices"
	"strings"
)

// HasDamage reports whether a store has damaged copies, and no scrub has cleared it since.
func (s *Status) HasDamage() bool {
	return slices.ContainsFunc(s.Findings, func(f Finding) bool { return strings.HasPrefix(f.Key, "damage/") })
}
