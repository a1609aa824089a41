// An application's port can lead past its site's login.
//
// Invariant: a port counts as closed only if its definition asks for that, and no machine has said
// that it cannot close the port.

package changes

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
)

func (s *survey) judgePort(w *Wall, one *WalledService) {
	def := one.def
	hasSite := slices.ContainsFunc(s.Sites, func(site hosting.Site) bool { return site.Release.App == def.Release.App })
	switch {
	case def.Release.App == "" || def.Port == 0:
	case def.PortAccess == hosting.PortOpened:
		one.OpenedPort = def.Port
	case def.PortAccess == hosting.PortClosed:
		s.judgeMachines(w, def)
	case one.containers && !hasSite: // its ports are as its Compose file has them
	case s.OpenPorts:
		w.note(ByHand, openPort(one), "Upgrade all machines, and run honeyant upgrade --finish. Then: "+CloseWallsCommand)
	default:
		w.note(ClosePort, openPort(one), "To keep the port open, deploy with --open-port. To close it: "+CloseWallsCommand)
	}
}

func openPort(one *WalledService) string {
	if one.containers {
		return fmt.Sprintf("has the port %d, which another application can take", one.def.Port)
	}
	return fmt.Sprintf("has the port %d, which is open to the world unless its program listens only at 127.0.0.1", one.def.Port)
}

func (s *survey) judgeMachines(w *Wall, def hosting.Service) {
	for _, m := range s.Machines {
		for _, r := range m.Report.Services {
			if r.Path == def.Path && r.Unwalled != "" {
				w.note(ByHand, fmt.Sprintf("has the port %d, which %s cannot close: %s", def.Port, m.Name, r.Unwalled),
					"Let the program listen only at 127.0.0.1. Or mend that machine, and run: honeyant app restart "+def.Release.App)
			}
		}
	}
}

// OpenedPort returns the port that a person has opened, or 0.
func (w *Wall) OpenedPort() (port int) {
	for _, s := range w.Services {
		port = max(port, s.OpenedPort)
	}
	return port
}
