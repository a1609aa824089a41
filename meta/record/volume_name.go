// This file names the directories that are volumes. Mounts and the daemon both find them by it.

package record

import "strings"

const (
	// VolumesDir holds the volumes. It lies at the root of the colony.
	VolumesDir = "volumes"
	// MaxVolumeName bounds the length of a volume's name.
	MaxVolumeName = 255
)

// IsVolumeName reports whether a volume may have a name.
func IsVolumeName(name string) bool {
	bad := strings.ContainsFunc(name, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("_.-", r))
	})
	return !bad && len(name) >= 2 && len(name) <= MaxVolumeName && !strings.ContainsAny(name[:1], "_.-")
}
