// This file protects a service's port from before the runner asks for the service until it has
// given it up, also between two starts. A machine that cannot filter packets runs the service
// anyway, and reports that.

package supervisor

import (
	"context"
	"errors"
	"io"
	"math"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// callersPace is the time between two readings of the callers, while those can change.
	callersPace = 5 * time.Second
	// firstChosenPort begins the usual range of ephemeral ports.
	firstChosenPort = 32768
)

// PortWall closes the ports of one definition.
type PortWall struct {
	Colony       registry.Client
	Dir, NodeDir string
	Runs         func() bool
	Say          func(string)

	stop    context.CancelFunc
	follow  sync.WaitGroup
	failure atomic.Value // a string

	// Only one goroutine at a time uses these.
	def     *spec.Service
	callers *spec.Callers
	read    time.Time // when the callers were
	settled bool      // only another definition can change them
	seen    containerPorts
	plan    isolation.PortWall
	wall    io.Closer
}

// containerPorts is what only the running containers of a project tell.
type containerPorts struct {
	addresses []netip.AddrPort // their own, with the port 0
	published []compose.Published
	tcp, udp  []netip.AddrPort // at which they listen on the machine's network
	users     []uint32         // of their processes on that network
}

// Raise closes the ports, and keeps the wall in step with callers and containers until Close.
func (w *PortWall) Raise(s *spec.Service) {
	if !isWalled(s) {
		return
	}
	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	w.def, w.settled = s, s.AdmitsAll()
	if !w.settled {
		w.callers = &spec.Callers{Users: []uint32{s.UID}} // until the colony has answered
	}
	project := compose.Of(w.Dir, s.Command)
	w.readCallers(ctx)
	w.renew()
	w.follow.Go(func() {
		for (!w.settled || project.Docker) && wait.For(ctx, worker.Align(lookPace)) == nil {
			w.readCallers(ctx)
			if project.Docker {
				w.readContainers(ctx, project)
			}
			w.renew()
		}
	})
}

// isWalled leaves a recipe out, whose server listens at 127.0.0.1 and asks for a password.
func isWalled(s *spec.Service) bool { return s.Recipe == "" && !s.Opening().All }

func (w *PortWall) readCallers(ctx context.Context) {
	if w.settled || time.Since(w.read) < callersPace {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportDeadline)
	defer cancel()
	n, err := spec.LoadNeighbours(ctx, w.Colony.List)
	if err != nil { // the next look asks again
		return
	}
	w.callers, w.read = n.Callers(*w.def), time.Now()
	w.settled = len(w.def.AllowFrom) == 0 && !n.AwaitsConversion(*w.def)
}

// readContainers keeps what it has seen if the engine does not answer.
func (w *PortWall) readContainers(ctx context.Context, project compose.Project) {
	if !w.Runs() {
		w.seen = containerPorts{}
		return
	}
	all, err := project.Endpoints(ctx)
	seen := containerPorts{tcp: slices.Clone(w.seen.tcp)} // a container that restarts finds its ports closed
	for _, e := range all {
		tcp, unreadTCP := e.Listeners("tcp")
		udp, unreadUDP := e.Listeners("udp")
		err = errors.Join(err, unreadTCP, unreadUDP)
		seen.tcp, seen.udp, seen.users = append(seen.tcp, tcp...), append(seen.udp, udp...), append(seen.users, e.Users()...)
		seen.published = append(seen.published, e.Published...)
		for _, address := range e.Addresses {
			seen.addresses = append(seen.addresses, netip.AddrPortFrom(address, 0))
		}
	}
	if err == nil {
		seen.tcp = sortedAddresses(seen.tcp)
		w.seen = seen
	}
}

func sortedAddresses(all []netip.AddrPort) []netip.AddrPort {
	return slices.Compact(slices.SortedFunc(slices.Values(all), netip.AddrPort.Compare))
}

// renew raises the next wall before it drops the last one.
func (w *PortWall) renew() {
	plan := planWall(w.def, w.callers, w.seen, daemonUser(w.NodeDir))
	if reflect.DeepEqual(plan, w.plan) {
		return
	}
	w.plan = plan
	var next io.Closer
	if !plan.IsEmpty() {
		var err error
		next, err = plan.Raise()
		if err != nil {
			w.failure.Store(err.Error())
			w.Say("its ports stay open: " + err.Error())
			return
		}
	}
	w.drop()
	w.wall = next
	w.failure.Store("")
}

// daemonUser forwards the connections, and may run a gateway.
func daemonUser(nodeDir string) uint32 {
	info, err := os.Stat(nodeDir)
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Uid
}

// planWall takes nil callers for everybody.
func planWall(s *spec.Service, callers *spec.Callers, seen containerPorts, daemon uint32) (plan isolation.PortWall) {
	open := s.Opening()
	guarded := slices.Concat(seen.addresses, seen.tcp)
	if s.Port != 0 && !open.Has(s.Port) {
		plan.Port, plan.Servers = uint16(s.Port), servers(s)
		guarded = append(guarded, netip.AddrPortFrom(netip.IPv4Unspecified(), plan.Port))
	}
	if s.HasOwnUser() {
		plan.Owner = s.UID
		for _, r := range s.OpenPorts.Ranges() {
			plan.Open = append(plan.Open, isolation.PortRange(r))
		}
	}
	var tcp, udp []netip.AddrPort
	for _, p := range seen.published {
		if p.At.Port() >= firstChosenPort && open.Has(int(p.Target)) { // Docker has chosen its number
			continue
		}
		if p.TCP {
			tcp, guarded = append(tcp, p.At), append(guarded, p.At)
		} else {
			udp = append(udp, p.At)
		}
	}
	plan.Translated, plan.Closed = unnamedSockets(tcp, udp, open), unnamedSockets(seen.tcp, seen.udp, open)
	if callers != nil {
		plan.Guarded = sortedAddresses(slices.DeleteFunc(guarded, func(a netip.AddrPort) bool { return open.Has(int(a.Port())) }))
		inContainers := slices.DeleteFunc(slices.Clone(seen.users), spec.IsOwnUser)
		plan.Callers = slices.Compact(slices.Sorted(slices.Values(slices.Concat([]uint32{0, daemon}, callers.Users, inContainers))))
	}
	return plan
}

// unnamedSockets returns the listeners that others could reach, although nobody has asked.
func unnamedSockets(tcp, udp []netip.AddrPort, open spec.Opening) (all []isolation.Socket) {
	add := func(listeners []netip.AddrPort, isUDP bool) {
		for _, a := range sortedAddresses(listeners) {
			if !a.Addr().IsLoopback() && !open.Has(int(a.Port())) {
				all = append(all, isolation.Socket{At: a, UDP: isUDP})
			}
		}
	}
	add(tcp, false)
	add(udp, true)
	return all
}

// wallWouldCutOff reports whether a program listens at a port that is to be closed. The wall covers
// all addresses, and ssh or the colony may listen only at one.
func wallWouldCutOff(s *spec.Service) bool {
	if !isWalled(s) || s.Opening().Has(s.Port) || isUnused(s.Port) {
		return false
	}
	found, _ := proc.Listeners(uint16(s.Port)) // then none is known
	return len(found) > 0
}

// isUnused spares each look the list of all sockets. An outgoing connection uses a port too.
func isUnused(port int) bool {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0))
	return err == nil && unix.Bind(fd, &unix.SockaddrInet6{Port: port}) == nil
}

// servers returns who may listen at the port. A container on the machine's network has any user, so
// a Compose project only excludes the other applications.
func servers(s *spec.Service) []isolation.UserRange {
	if s.HasOwnUser() {
		return []isolation.UserRange{{First: s.UID, Last: s.UID}}
	}
	all := []isolation.UserRange{{Last: spec.FirstOwnUser - 1}, {First: spec.LastOwnUser + 1, Last: math.MaxUint32}}
	return append(all, isolation.UserRange{First: s.UID, Last: s.UID}) // --user may name any ID
}

// Describe completes a report. It may be called at any time.
func (w *PortWall) Describe(r *spec.ServiceReport) { r.Unwalled, _ = w.failure.Load().(string) }

// Close opens the ports again.
func (w *PortWall) Close() {
	if w.stop != nil {
		w.stop()
	}
	w.follow.Wait()
	w.drop()
}

func (w *PortWall) drop() {
	if w.wall != nil {
		_ = w.wall.Close() // the end of the process does the same
	}
}
