// A unit requires its mount, and stops with it. So a mount that somebody makes for a moment must
// not become that of the services, whatever its name.

package agent

// Mounts is what Follow needs of the daemon's mounts.Table.
type Mounts struct {
	Preferred func(last string) (path string, mounted bool)
	Mounted   func() []string
}

// Follow returns the mount of NewUnits. It takes another only while the preferred one is missing.
func (m Mounts) Follow() func() string {
	var last string
	return func() string {
		path, mounted := m.Preferred(last)
		if !mounted {
			return append(m.Mounted(), "")[0]
		}
		last = path
		return path
	}
}
