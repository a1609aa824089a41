package graceful

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Holder is a process that has a listening socket.
type Holder struct {
	Process
	Command string         `json:"command"`
	Address netip.AddrPort `json:"address"`
}

func (h Holder) String() string {
	return fmt.Sprintf("pid %d (%s) listens on %s", h.PID, h.Command, h.Address)
}

// Holders names the processes that listen on a TCP port, on any address. A socket whose
// processes cannot be seen (another user's, another container's) comes with PID 0.
func Holders(port uint16) ([]Holder, error) {
	sockets, err := proc.Listeners(port)
	if len(sockets) == 0 {
		return nil, err
	}
	pids, err := proc.All()
	if err != nil {
		return nil, err
	}
	var found []Holder
	holder := map[string]int{} // of each socket, the last one seen
	for _, pid := range pids {
		for _, file := range proc.Of(pid).Files() {
			if addr, ok := sockets[file]; ok && holder[file] != pid {
				if p, err := Identify(pid); err == nil {
					holder[file], found = pid, append(found, Holder{p, commandOf(pid), addr})
				}
			}
		}
	}
	for file, addr := range sockets {
		if holder[file] == 0 {
			found = append(found, Holder{Command: "a process not visible to this user; run as root: ss -ltnp", Address: addr})
		}
	}
	return found, nil
}

// commandOf is a process's command line, cut short.
func commandOf(pid int) string {
	const most = 120
	line := cmp.Or(proc.Of(pid).Command(), "unknown")
	if len(line) > most {
		line = strings.ToValidUTF8(line[:most], "") + "..."
	}
	return line
}
