// This file reports whether an application's port is closed. It counts as closed only if no machine
// has said that it cannot close it.

package controller

import "fmt"

func (s *wallScan) judgePort(w *Wall, one *WalledService) {
	def := one.def
	if def.Port != 0 && def.Opening().Has(def.Port) {
		one.OpenedPort = def.Port
	} else if named := def.OpenPorts.Ranges(); len(named) > 0 {
		one.OpenedPort = int(named[0].First)
	}
	restart := "honeyant app restart " + def.Release.App
	if def.Release.App == "" {
		restart = "honeyant service restart DIR"
	}
	ports := "ports"
	if def.Port != 0 {
		ports = fmt.Sprint("the port ", def.Port)
	}
	for _, m := range s.Machines {
		for _, r := range m.Report.Services {
			if r.Path == def.Path && r.Unwalled != "" {
				w.note(ByHand, fmt.Sprintf("has %s, which %s cannot close: %s", ports, m.Name, r.Unwalled),
					"Let the program listen only at 127.0.0.1, where other users of that machine still reach it. Or mend that machine, and run: "+restart)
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
