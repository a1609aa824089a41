package sim_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/test/sim"
)

var forwardedService = spec.Service{Path: "/app", Port: 3306, Command: []string{"server", "--password=secret"}}

// withPort runs a service with a port on three machines, first on the given one. Its server tells
// its machine, and then listens.
func withPort(t *testing.T, o sim.Options, first honeyant.NodeID, forwarded bool, test func(s *oneService, first *fakeCommand)) {
	sim.Run(t, o, func(c *sim.Cluster) {
		s := &oneService{c: c, runners: map[honeyant.NodeID]*serviceRunner{}, port: forwardedService.Port, forwarded: forwarded}
		mustAll(c, sim.Files{Host: c.Host(first)}.Mkdir(context.Background(), "app"))
		for _, id := range []honeyant.NodeID{first, first%3 + 1, (first+1)%3 + 1} {
			l, err := c.Host(id).Loopback().Listen(failover.Address(s.port))
			mustAll(c, err)
			defer l.Close()
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					fmt.Fprint(conn, id)
					go io.Copy(io.Discard, conn)
				}
			}()
			defer s.run(id).stop()
			sim.Sleep(2 * time.Second)
		}
		test(s, s.now.Load())
	})
}

func (s *oneService) define(service any) {
	var value []byte
	if service != nil {
		value, _ = json.Marshal(service)
	}
	mustAll(s.c, registry.Client{Call: s.c.Leader().Node().Command}.Put(context.Background(), registry.Services+"app", value))
	sim.Sleep(4 * time.Second)
}

func (s *oneService) connect(from *sim.Host) (forward.Conn, error) {
	return from.Loopback().Connect(context.Background(), forwardedService.LocalAddress())
}

// reaches returns a new connection, which must lead to the machine that runs the command by then.
func (s *oneService) reaches(from *sim.Host) forward.Conn {
	s.c.TB.Helper()
	conn, err := s.connect(from)
	mustAll(s.c, err)
	name := make([]byte, 2)
	if _, err = io.ReadFull(conn, name); err != nil || string(name) != s.now.Load().node.String() {
		s.c.TB.Fatalf("%s reaches %q, %v", from.ID, name, err)
	}
	return conn
}

func (s *oneService) isReset(conn forward.Conn) {
	s.c.TB.Helper()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		s.c.TB.Errorf("an old connection ends with %v", err)
	}
}

func TestEveryMachineReachesAServiceThroughItsFailOver(t *testing.T) {
	for _, first := range []honeyant.NodeID{1, 2} { // the leader, and one behind NAT
		withPort(t, sim.Options{Nodes: 4, NAT: []honeyant.NodeID{2, 4}}, first, true, func(s *oneService, f *fakeCommand) {
			s.define(forwardedService)
			client := s.c.JoinClient()
			sim.Sleep(4 * time.Second)
			var routes json.RawMessage
			mustAll(s.c, client.Command("service.routes", nil, &routes))
			if string(routes) != `[{"path":"/app","port":3306}]` {
				t.Errorf("a client learns %s", routes)
			}
			var old []forward.Conn
			for _, h := range s.c.Hosts() {
				old = append(old, s.reaches(h))
			}

			s.c.World.Isolate(first)
			began := time.Now()
			for _, conn := range old {
				s.isReset(conn)
			}
			if now := s.now.Load(); now != nil && now != f {
				t.Error("connections have outlasted the fail-over")
			}
			for _, h := range s.c.Hosts() {
				if h.ID != first {
					s.reaches(h)
				}
			}
			if time.Since(began) > 10*time.Second {
				t.Errorf("the service was away for %s", time.Since(began))
			}

			s.c.Heal()
			s.c.Kill(client.ID)
			s.c.Start(client.ID)
			sim.Sleep(15 * time.Second)
			s.reaches(s.c.Host(first))
			conn := s.reaches(client)
			mustAll(s.c, s.handOver(3, ""))
			s.isReset(conn)
			conn = s.reaches(client)

			s.define(nil)
			s.isReset(conn)
			if _, err := s.connect(client); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a removed service: %v", err)
			}
		})
	}
}

func TestNoConnectionGoesToAClient(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		client, req := c.JoinClient(), serviceDir
		req.Holder = failover.Holder
		mustAll(c, sim.Files{Host: client}.Mkdir(context.Background(), "app"), client.Command("owner.take", req, nil))
		var owner honeyant.NodeID
		mustAll(c, c.Host(1).Command("service.owner", "/app", &owner))
		if owner != 0 {
			t.Errorf("connections go to %s", owner)
		}
	})
}

func TestAPlainRunnersPortIsNotForwarded(t *testing.T) {
	withPort(t, sim.Options{}, 2, false, func(s *oneService, _ *fakeCommand) {
		s.define(forwardedService)
		conn, err := s.connect(s.c.Host(1))
		mustAll(s.c, err)
		s.isReset(conn)
	})
}

func TestAServiceThatHangsIsRestartedAndThenMoved(t *testing.T) {
	withPort(t, sim.Options{}, 2, true, func(s *oneService, first *fakeCommand) {
		sim.Sleep(time.Minute)
		s.reports(1, "", "")
		first.hangs.Store(true)
		sim.Sleep(25 * time.Second)
		s.stays(first)
		if s.status(1).State != failover.Starting {
			t.Errorf("%+v", s.status(1))
		}
		second := s.awaitOther(first, 15*time.Second)
		sim.Sleep(10 * time.Second)
		if all := s.reports(1, "hangs", "has not answered at 127.0.0.1:3306 for 30"); second.node != first.node || all.Health != "degraded" {
			t.Errorf("it runs on %s, and the health is %s", second.node, all.Health)
		}

		second.hangs.Store(true)
		sim.Sleep(55 * time.Second)
		s.stays(second)
		third := s.awaitOther(second, 15*time.Second)
		sim.Sleep(70 * time.Second)
		s.reports(1, "", "")
		if got := s.status(1); third.node == first.node || got.State != failover.Running || len(got.Standby) != 2 {
			t.Errorf("it runs on %s: %+v", third.node, got)
		}
	})
}

func TestALongRecoveryIsReportedAndLeftAlone(t *testing.T) {
	withPort(t, sim.Options{}, 2, true, func(s *oneService, first *fakeCommand) {
		s.recovers.Store(true)
		mustAll(s.c, s.handOver(1, ""))
		second := s.awaitOther(first, time.Second)
		sim.Sleep(70 * time.Second)
		s.reports(1, "hangs", "does not answer at 127.0.0.1:3306")
		s.recovers.Store(false)
		sim.Sleep(time.Second)
		s.stays(second)
		if s.status(1).State != failover.Running {
			t.Errorf("%+v", s.status(1))
		}
	})
}

func TestAStalledColonyIsNotTheServicesFault(t *testing.T) {
	withPort(t, sim.Options{}, 2, true, func(s *oneService, first *fakeCommand) {
		setPolicy(s.c, "/app", "copies=3", "min_copies=3")
		s.c.World.Isolate(3)
		stored := make(chan error, 1)
		go func() {
			stored <- sim.Files{Host: s.c.Host(first.node)}.Put(context.Background(), "app/log", make([]byte, 300_000))
		}()
		first.hangs.Store(true)
		sim.Sleep(time.Minute)
		s.stays(first)
		s.c.Heal()
		<-stored
		s.awaitOther(first, 2*time.Minute)
	})
}
