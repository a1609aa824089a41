// These tests bound what the runner and the guard of a service cost while it rests.

package failover_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// These leave some room above what was measured on amd64.
const (
	mostInitialised = 1500 << 10
	mostPrivate     = 11 << 20
)

// listener answers the health checks, and otherwise sleeps.
const listener = `import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True: server.accept()[0].close()`

// runServices returns once that many services answer.
func runServices(c *localcluster.Colony, count int) (runners, guards []int) {
	m := c.Machines[0]
	c.Must(spec.AllowedRoles{Services: true}.Save(m.Dir))
	for i := range count {
		port, err := socket.FreePort()
		c.Must(err)
		s := spec.Service{Path: fmt.Sprint("/app", i), Port: port, User: "65534", UID: 65534, GID: 65534,
			Command: []string{"/usr/bin/python3", "-c", listener, strconv.Itoa(port)}}
		define(c, s)
		runners = append(runners, m.Spawn(m.Command(context.Background(), m.Program, "--dir", m.Dir, "service", "run", m.Mount+s.Path), m.Log).Pid())
	}
	c.Until(deadline, "the services", func() bool {
		var all []api.ServiceStatus
		_ = api.NewClient(m.Dir).Call(context.Background(), "service.ls", nil, &all) // then there is none
		return len(all) == count && !slices.ContainsFunc(all, func(s api.ServiceStatus) bool { return s.State != "running" })
	})
	for _, runner := range runners {
		guards = append(guards, proc.WithDescendants(runner)[1])
	}
	return runners, guards
}

func privateBytes(pids ...int) (sum int64) {
	for _, pid := range pids {
		sum += proc.Of(pid).Footprint()
	}
	return sum
}

// initialised returns how many bytes the program's packages allocate before main.
func initialised(c *localcluster.Colony) (sum int, trace string) {
	cmd := exec.Command(c.Machines[0].Program, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	c.Must(err)
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		if at := slices.Index(words, "bytes,"); at > 0 {
			bytes, err := strconv.Atoi(words[at-1])
			c.Must(err)
			if sum += bytes; bytes > 20_000 {
				trace += line
			}
		}
	}
	return sum, trace
}

func TestSupervisingAServiceTakesLittleMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1})
	if sum, trace := initialised(c); sum == 0 || sum > mostInitialised {
		t.Fatalf("the initialisers allocate %d KiB in each process; use lazyregexp or sync.OnceValue:\n%s", sum>>10, trace)
	}
	// Huge pages would round each heap up, and each processor has its own caches.
	t.Setenv("GODEBUG", "disablethp=1")
	t.Setenv("GOMAXPROCS", "2")
	runners, guards := runServices(c, 1)
	defer func() {
		t.Logf("the runner has %d KiB, and the guard %d", privateBytes(runners...)>>10, privateBytes(guards...)>>10)
	}()
	c.Until(time.Minute, "the runner and the guard to be small", func() bool {
		sum := privateBytes(runners[0], guards[0])
		return 0 < sum && sum <= mostPrivate
	})
}

// BenchmarkThirtyServicesAtRest takes the mean of a minute, after a minute in which they settle.
func BenchmarkThirtyServicesAtRest(b *testing.B) {
	const services, seconds = 30, 60
	c := localcluster.Start(b, localcluster.Options{Machines: 1})
	runners, guards := runServices(c, services)
	time.Sleep(time.Minute)
	groups := map[string][]int{"runners": runners, "guards": guards, "daemon": {c.Machines[0].Daemon().Pid()}}
	used := func(pids []int) (sum time.Duration) {
		for _, pid := range pids {
			s, err := proc.Of(pid).Stat()
			c.Must(err)
			sum += time.Duration(s.Used) * proc.Tick
		}
		return sum
	}
	before, began := map[string]time.Duration{}, time.Now()
	for name, pids := range groups {
		before[name] = used(pids)
	}
	var ofRunners, ofGuards int64
	for range seconds {
		time.Sleep(time.Second)
		ofRunners, ofGuards = ofRunners+privateBytes(runners...), ofGuards+privateBytes(guards...)
	}
	for name, pids := range groups {
		b.ReportMetric(100*(used(pids)-before[name]).Seconds()/time.Since(began).Seconds(), "%core/"+name)
	}
	b.ReportMetric(float64(ofRunners)/seconds/services/(1<<20), "MiB/runner")
	b.ReportMetric(float64(ofGuards)/seconds/services/(1<<20), "MiB/guard")
}
