package forward_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/hosting/forward/forwardtest"
	"github.com/honeyant/honeyant/internal/host/firewall"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
)

var route = forward.Route{Path: "/db", Port: 3306}

const (
	address = "127.0.0.7:13306"
	most    = 40
)

// colony is three forwarders. The first machine runs the service, once a test has started it.
type colony struct {
	*testing.T
	world    *memnet.World
	machines [4]*machine // by ID
	owner    atomic.Uint32
	targets  atomic.Pointer[forward.Targets] // nil: the leader does not answer
	routes   atomic.Pointer[[]forward.Listing]
	asked    atomic.Int32 // questions to the leader
	frames   atomic.Int32 // writes on the network
}

type machine struct {
	*forward.Forwarder
	forwardtest.Loopback
	net      *memnet.Node
	problems atomic.Value
	report   spec.Reporter
}

type withContainers struct{ *forwardtest.Loopback }

func (l withContainers) ListenForContainers(port string) (forward.Listener, error) {
	return l.Listen(firewall.ContainerHost + ":" + port)
}

func (m *machine) problem() string { return fmt.Sprint(m.problems.Load()) }

func withColony(t *testing.T, test func(c *colony)) { withColonyOf(t, most, test) }

func withColonyOf(t *testing.T, places int, test func(c *colony)) {
	synctest.Test(t, func(t *testing.T) {
		c := &colony{T: t, world: memnet.New()}
		var all sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		defer all.Wait()
		defer cancel()
		for id := honeyant.NodeID(1); id <= 3; id++ {
			m := &machine{net: c.world.Node(id, id.String())}
			m.Forwarder = forward.New(forward.Options{
				Self: id, Network: m.net, Loopback: withContainers{&m.Loopback}, Most: places, Log: slog.New(slog.DiscardHandler),
				Resolve:   func(id honeyant.NodeID) (string, bool) { return id.String(), true },
				Problems:  func(all []string) { m.problems.Store(all) },
				Unreached: m.report.SetUnreached,
				Endpoints: func(context.Context) ([]compose.Endpoint, error) { return containers, nil },
				Locate:    func(local string) (string, error) { return filepath.Rel("/mnt", local) },
				Names: func(context.Context) (map[uint32]string, error) {
					return map[uint32]string{70003: "the application blog"}, nil
				},
				Routes: func(context.Context) ([]forward.Listing, error) { c.asked.Add(1); return *c.routes.Load(), nil },
				Copies: func(ctx context.Context, _ string) (forward.Targets, error) {
					if found := c.targets.Load(); found != nil {
						return *found, nil
					}
					<-ctx.Done()
					return forward.Targets{}, ctx.Err()
				},
				Owner: func(context.Context, string) (honeyant.NodeID, error) {
					c.asked.Add(1)
					return honeyant.NodeID(c.owner.Load()), nil
				},
			})
			c.machines[id] = m
			c.world.Tap(id, 1, func(_ rpc.Proto, p []byte) []byte { c.frames.Add(1); return p })
			all.Go(func() { m.Run(ctx) })
		}
		c.define(route)
		test(c)
	})
}

func (c *colony) define(routes ...forward.Route) {
	var all []forward.Listing
	for _, r := range routes {
		all = append(all, forward.Listing{Route: r})
	}
	c.list(all...)
}

func (c *colony) list(routes ...forward.Listing) {
	c.routes.Store(&routes)
	for _, m := range c.machines[1:] {
		m.Hear(uint64(time.Now().UnixNano()))
	}
	time.Sleep(time.Millisecond)
}

func (c *colony) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// listen starts a server, which counts its connections.
func (c *colony) listen(id, port int, serve func(forward.Conn)) *atomic.Int32 {
	l, err := c.machines[id].Listen(fmt.Sprint("127.0.0.1:", port))
	c.must(err)
	c.Cleanup(func() { l.Close() })
	var count atomic.Int32
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			count.Add(1)
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return &count
}

func (c *colony) run(id int, serve func(forward.Conn)) *atomic.Int32 {
	c.owner.Store(uint32(id))
	c.machines[id].Offer(route, time.Hour)
	return c.listen(id, route.Port, serve)
}

func echo(conn forward.Conn) { _, _ = io.Copy(conn, conn) }

func (c *colony) connect(id int) forward.Conn {
	conn, err := c.machines[id].Connect(c.Context(), address)
	c.must(err)
	return conn
}

func (c *colony) echoes(conn forward.Conn) forward.Conn {
	c.Helper()
	got := []byte("ping")
	_, err := conn.Write(got)
	c.must(err)
	clear(got)
	if _, err = io.ReadFull(conn, got); err != nil || string(got) != "ping" {
		c.Fatalf("the echo is %q, %v", got, err)
	}
	return conn
}

// isReset reads to the end, which must be a reset in a certain time.
func (c *colony) isReset(conn forward.Conn, least, most time.Duration) (got []byte) {
	c.Helper()
	began := time.Now()
	got, err := io.ReadAll(conn)
	if took := time.Since(began); !errors.Is(err, syscall.ECONNRESET) || took < least || took > most {
		c.Errorf("the connection ends with %v after %s; want a reset after %s to %s", err, took, least, most)
	}
	return got
}

// fromBoth runs a test for an application on the service's machine, and for one on another.
func fromBoth(t *testing.T, test func(c *colony, from int)) {
	for from := 1; from <= 2; from++ {
		t.Run(fmt.Sprint("from n", from), func(t *testing.T) { withColony(t, func(c *colony) { test(c, from) }) })
	}
}

func TestEachConnectionGetsItsOwnBytesAndItsEnd(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		c.world.Delay(2, 1, 3*time.Millisecond)
		c.run(1, echo)
		var all sync.WaitGroup
		for i := range 3 * most { // some have to wait for a slot
			source := rand.NewChaCha8([32]byte{byte(i)})
			chance := rand.New(source)
			sent := make([]byte, chance.IntN(1<<(i%21)))
			source.Read(sent)
			conn, piece, lazy := c.connect(from), 1+len(sent)/(1+chance.IntN(200)), time.Duration(chance.IntN(50))*time.Millisecond
			all.Go(func() {
				for rest := sent; len(rest) > 0; rest = rest[min(piece, len(rest)):] {
					_, _ = conn.Write(rest[:min(piece, len(rest))])
				}
				conn.CloseWrite()
			})
			all.Go(func() {
				time.Sleep(lazy)
				if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, sent) {
					c.Errorf("connection %d: %d of %d bytes, %v", i, len(got), len(sent), err)
				}
			})
		}
		all.Wait()
	})
}

func TestAConnectionThatNobodyReadsHoldsOneWindowAndDelaysNoOther(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, echo)
		stalled := c.connect(2)
		var sent atomic.Int64
		go func() {
			for range 4096 {
				n, _ := stalled.Write(make([]byte, 1024))
				sent.Add(int64(n))
			}
			stalled.CloseWrite()
		}()
		time.Sleep(10 * time.Minute)
		if limit := int64(2*forward.Bytes + 5*forwardtest.Buffer); sent.Load() > limit {
			t.Errorf("%d bytes are on their way, of at most %d", sent.Load(), limit)
		}
		c.echoes(c.connect(2))
		if got, err := io.ReadAll(stalled); len(got) != 4<<20 || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}

func TestAResetArrivesAsOneAfterTheLastBytes(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		last := bytes.Repeat([]byte("too many connections"), 3000)
		c.run(1, func(conn forward.Conn) {
			_, _ = conn.Write(last)
			conn.Abort()
		})
		conn := c.connect(from)
		time.Sleep(time.Second / 2)
		if got := c.isReset(conn, 0, 0); !bytes.Equal(got, last) {
			c.Errorf("%d of %d bytes", len(got), len(last))
		}
	})
}

func TestAServerLearnsThatItsClientHasGone(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		var writing sync.WaitGroup
		writing.Add(2 * most) // so the slots come back too
		c.run(1, func(conn forward.Conn) {
			defer writing.Done()
			for err := error(nil); err == nil; {
				_, err = conn.Write(make([]byte, 8<<10))
			}
		})
		for range 2 * most {
			conn := c.connect(from)
			_, err := conn.Read(make([]byte, 1))
			c.must(err)
			conn.Close()
		}
		writing.Wait()
	})
}

func TestConnectionsEndWithADeadMachineAndNewOnesWaitForTheNext(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, echo)
		old := c.echoes(c.connect(2))
		c.world.Cut(1, 2)
		time.Sleep(2500 * time.Millisecond)
		c.world.HealAll()
		c.echoes(old) // slow is not dead

		c.world.PowerOff(1)
		waiting, impatient := c.connect(2), c.connect(2)
		_, _ = impatient.Write([]byte("a write that would undo a later one"))
		c.isReset(old, 3*time.Second, 4500*time.Millisecond)
		time.Sleep(2 * time.Second)
		impatient.Close()
		served, began := c.run(3, echo), time.Now()
		c.echoes(waiting)
		if time.Since(began) > time.Second/2 {
			t.Errorf("it has reached the next machine after %s", time.Since(began))
		}
		time.Sleep(time.Second)
		if served.Load() != 1 {
			t.Errorf("the server has got %d connections", served.Load())
		}
	})
}

func TestARequestThatWasGivenUpNeverArrives(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		conn := c.connect(from)
		_, _ = conn.Write([]byte("a write that would undo a later one"))
		time.Sleep(5100 * time.Millisecond)
		c.run(1, func(conn forward.Conn) {
			if got, _ := io.ReadAll(conn); len(got) > 0 {
				c.Errorf("the server has got %q", got)
			}
		})
		conn.Close()
		time.Sleep(time.Second)
	})
}

func TestWaitingHasADeadlineAndCostsTheLeaderLittle(t *testing.T) {
	withColony(t, func(c *colony) {
		first := c.connect(2)
		for range 1023 {
			c.connect(2)
		}
		c.isReset(c.connect(2), 0, 0) // one too many
		c.isReset(first, 30*time.Second, 30*time.Second)
		if c.asked.Load() > 160 {
			t.Errorf("%d questions", c.asked.Load())
		}
	})
}

func TestConnectionsEndWithTheOffer(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		served := c.run(1, echo)
		conn := c.echoes(c.connect(from))
		c.machines[1].Offer(route, 5*time.Second)
		c.isReset(conn, 5*time.Second, 5*time.Second)

		c.machines[1].Offer(route, time.Hour)
		conn = c.echoes(c.connect(from))
		c.machines[1].Offer(route, 0)
		c.isReset(conn, 0, 0)

		c.isReset(c.connect(from), 30*time.Second, 30*time.Second) // although it owns, and listens
		if served.Load() != 2 {
			c.Errorf("the server has got %d connections", served.Load())
		}
	})
}

func TestADefinitionAloneOpensNoPort(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		c.run(1, echo)
		ssh := c.listen(1, 22, echo)
		c.define(route, forward.Route{Path: route.Path, Port: 22})
		conn, err := c.machines[from].Connect(c.Context(), "127.0.0.7:10022")
		c.must(err)
		c.isReset(conn, 0, time.Minute)
		if ssh.Load() != 0 {
			c.Error("a port that no runner offers was reached")
		}
	})
}

func TestListenersFollowTheRoutesAndReportATakenPort(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, echo)
		m, conn := c.machines[2], c.echoes(c.connect(2))
		c.define()
		c.isReset(conn, 0, 0)
		other, err := m.Listen(address)
		c.must(err)
		c.define(route)
		if _, err := m.Address(route); err == nil || !strings.Contains(m.problem(), "ss -ltnp sport = :13306") {
			t.Errorf("%v, and the problem is %s", err, m.problem())
		}
		other.Close()
		time.Sleep(3 * time.Second)
		c.echoes(c.connect(2))
		if got, _ := m.Address(route); got != address || m.problem() != "[]" {
			t.Errorf("%q, and the problem is %s", got, m.problem())
		}
	})
}

func TestATakenPortOfContainersIsReportedAndTriedAgain(t *testing.T) {
	const second = firewall.ContainerHost + ":13306"
	withColony(t, func(c *colony) {
		c.run(1, echo)
		c.define()
		m := c.machines[2]
		other, err := m.Listen(second)
		c.must(err)
		c.define(route)
		c.echoes(c.connect(2))
		if !strings.Contains(m.problem(), "Containers on this machine cannot reach the service in /db") {
			t.Errorf("the problem is %s", m.problem())
		}
		other.Close()
		time.Sleep(3 * time.Second)
		conn, err := m.Connect(c.Context(), second)
		c.must(err)
		c.echoes(conn)
		if m.problem() != "[]" {
			t.Errorf("the problem stays: %s", m.problem())
		}
	})
}

func TestAFullOwnerMakesConnectionsWait(t *testing.T) {
	withColony(t, func(c *colony) {
		served := c.run(1, echo)
		var open []forward.Conn
		for i := range most {
			open = append(open, c.echoes(c.connect(1+i%2)))
		}
		late := c.connect(3)
		time.Sleep(5 * time.Second)
		if served.Load() != most || !strings.Contains(c.machines[1].problem(), "memory") {
			t.Errorf("%d connections, and the problem is %s", served.Load(), c.machines[1].problem())
		}
		for _, conn := range open {
			conn.Close()
		}
		c.echoes(late)
		if c.machines[1].problem() != "[]" {
			t.Errorf("the problem is %s", c.machines[1].problem())
		}
	})
}

func TestUseNeedsNoLeaderAndRestNoMessages(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, echo)
		c.echoes(c.connect(2)).Close()
		c.asked.Store(0)
		c.echoes(c.connect(2)).Close()
		time.Sleep(2 * time.Minute)
		c.frames.Store(0)
		time.Sleep(10 * time.Minute)
		if c.asked.Load() != 0 || c.frames.Load() != 0 {
			t.Errorf("%d questions and %d frames", c.asked.Load(), c.frames.Load())
		}
		c.echoes(c.connect(2))
	})
}

func TestAFrameThatBreaksTheRulesEndsOnlyItsLink(t *testing.T) {
	const open = "\x02\x00\x00\x05\x00\x00\x00\x01\x0c\xea/db"
	for name, frames := range map[string]string{
		"unknown kind":     "\x63\x00\x00\x00\x00\x00\x00\x00",
		"too long":         "\x04\x00\xff\xff\x00\x00\x00\x01",
		"open twice":       open + open,
		"open, no port":    "\x02\x00\x00\x01\x00\x00\x00\x01x",
		"too much credit":  open + "\x05\x00\x00\x04\x00\x00\x00\x01\xff\xff\xff\xff",
		"short credit":     open + "\x05\x00\x00\x01\x00\x00\x00\x01x",
		"short echo":       "\x08\x00\x00\x01\x00\x00\x00\x00x",
		"returns too much": open + "\x09\x00\x00\x04\x00\x00\x00\x01\x00\x02\x00\x01",
		"data after end":   open + "\x06\x00\x00\x00\x00\x00\x00\x01" + "\x04\x00\x00\x01\x00\x00\x00\x01x",
		"data, no credit ": open + strings.Repeat("\x04\x00\x20\x00\x00\x00\x00\x01"+strings.Repeat("x", 0x2000), 64),
	} {
		withColony(t, func(c *colony) {
			c.run(1, func(forward.Conn) { <-c.Context().Done() })
			good := c.connect(2)
			link, err := c.machines[3].net.Dial(c.Context(), "n1", 1, rpc.ProtoForward)
			c.must(err)
			defer link.Close()
			began := time.Now()
			_, _ = link.Write([]byte(frames))
			_, _ = io.ReadAll(link)
			synctest.Wait()
			if time.Since(began) > 0 || good.HungUp() {
				t.Errorf("%s: the link has lasted %s, or another connection has ended", name, time.Since(began))
			}
		})
	}
}

func TestAQueryIsOneFrameEachWay(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, echo)
		conn := c.echoes(c.connect(2))
		c.world.Tap(1, 2, func(_ rpc.Proto, p []byte) []byte { c.frames.Add(1); return p })
		synctest.Wait()
		c.frames.Store(0)
		for range 1000 {
			c.echoes(conn)
		}
		synctest.Wait()
		if c.frames.Load() != 2000 {
			t.Errorf("%d writes on the network", c.frames.Load())
		}
	})
}

func TestAMachineReportsThatItIsCutOffFromAService(t *testing.T) {
	for name, mend := range map[string]func(*colony){
		"the way is open again":  func(c *colony) { c.world.HealAll() },
		"the service has moved":  func(c *colony) { c.run(3, echo) },
		"the service is removed": func(c *colony) { c.define() },
	} {
		withColony(t, func(c *colony) {
			unreached := func() []spec.Unreached { return c.machines[2].report.Report().Unreached }
			c.run(1, echo)
			c.world.Cut(1, 2)
			impatient := c.connect(2)
			time.Sleep(2 * time.Second)
			impatient.Close()
			if got := unreached(); len(got) > 0 {
				t.Errorf("%s: a hiccup is reported: %v", name, got)
			}
			time.Sleep(time.Minute)
			if got := unreached(); len(got) != 1 || got[0].Path != "/db" || got[0].Owner != "n1" || got[0].Cause == "" {
				t.Errorf("%s: the report is %v", name, got)
			}
			mend(c)
			time.Sleep(20 * time.Second)
			if got := unreached(); len(got) > 0 {
				t.Errorf("%s, but the report stays: %v", name, got)
			}
		})
	}
}
