package forward_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/hosting/forward"
)

// startCopies runs a release on some machines. Each copy says its name, and then echoes.
func (c *colony) startCopies(release int, ids ...int) (all []forward.Target) {
	c.list(forward.Listing{Route: route, InCopies: true})
	for _, id := range ids {
		c.machines[id].Offer(forward.Route{Path: route.Path, Port: release}, time.Hour)
		c.listen(id, release, func(conn forward.Conn) {
			fmt.Fprint(conn, release, "n", id)
			echo(conn)
		})
		all = append(all, forward.Target{Node: honeyant.NodeID(id), Port: release})
	}
	return all
}

func (c *colony) serve(copies []forward.Target) {
	c.targets.Store(&forward.Targets{Served: copies, Live: copies})
}

// reaches checks the copy at the other end, and the time until it has answered.
func (c *colony) reaches(conn forward.Conn, within time.Duration, oneOf string) forward.Conn {
	c.Helper()
	began, name := time.Now(), make([]byte, 3)
	_, err := io.ReadFull(conn, name)
	if took := time.Since(began); err != nil || took > within || !strings.Contains(oneOf, string(name)) {
		c.Fatalf("it has reached %q after %s, want one of %s within %s: %v", name, took, oneOf, within, err)
	}
	return c.echoes(conn)
}

func (c *colony) end(conn forward.Conn) {
	conn.Close()
	time.Sleep(time.Millisecond)
}

func TestTheOwnCopyGetsConnectionsUntilItIsBusy(t *testing.T) {
	withColony(t, func(c *colony) {
		c.serve(c.startCopies(1, 1, 2, 3))
		for range 5 {
			c.end(c.reaches(c.connect(2), 0, "1n2"))
		}
		for _, want := range []string{"1n2", "1n2", "1n1 1n3", "1n1 1n3", "1n2"} {
			c.reaches(c.connect(2), 0, want)
		}
	})
}

func TestAConnectionPassesADeadMachineAndACopyThatHasEnded(t *testing.T) {
	withColony(t, func(c *colony) {
		listed := c.startCopies(1, 1, 2)
		c.serve(listed[:1])
		c.end(c.reaches(c.connect(3), 0, "1n1")) // its link is open
		c.serve(append(listed, forward.Target{Node: 3, Port: 1}))
		time.Sleep(2 * time.Second)
		c.world.Delay(3, 1, time.Hour)
		for range 10 {
			c.reaches(c.connect(3), 500*time.Millisecond, "1n2")
		}
	})
}

func TestAnOldCopyFinishesItsConnectionsAndRefusesNewOnes(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		c.serve(c.startCopies(1, 1))
		running := c.reaches(c.connect(from), 0, "1n1")
		c.serve(c.startCopies(2, 1))
		left := func(want int) {
			c.Helper()
			if open, _ := c.machines[1].Drain(c.Context(), forward.Route{Path: route.Path, Port: 1}); open != want {
				c.Fatalf("the old copy has %d connections, want %d", open, want)
			}
		}
		left(1)
		c.reaches(c.connect(from), 25*time.Millisecond, "2n1") // by a list that is out of date
		c.end(c.echoes(running))
		left(0)
	})
}

func TestOnlyProbesReachAReleaseOnTrial(t *testing.T) {
	withColony(t, func(c *colony) {
		old := c.startCopies(1, 1)
		c.serve(old)
		trial, err := c.machines[2].Address(forward.Route{Path: route.Path, Port: route.Port, Trial: true})
		c.must(err)
		probe := func(want string) {
			c.Helper()
			conn, err := c.machines[2].Connect(c.Context(), trial)
			c.must(err)
			c.reaches(conn, 0, want)
		}
		probe("1n1")
		c.targets.Store(&forward.Targets{Served: old, Live: c.startCopies(2, 1)})
		probe("2n1")
		c.reaches(c.connect(2), 0, "1n1")

		c.serve(c.targets.Load().Live)
		c.machines[2].Reroute(route.Path)
		c.reaches(c.connect(2), 25*time.Millisecond, "2n1")
	})
}

func TestCopiesAreReachedWhileNoLeaderAnswers(t *testing.T) {
	withColony(t, func(c *colony) {
		c.serve(c.startCopies(1, 1))
		c.end(c.reaches(c.connect(2), 0, "1n1"))
		c.targets.Store(nil)
		for range 50 {
			c.end(c.reaches(c.connect(2), 0, "1n1"))
			time.Sleep(100 * time.Millisecond)
		}
	})
}
