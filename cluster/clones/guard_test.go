package clones

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
)

type memPort struct{ *memnet.Node }

func (memPort) Recheck() {}

// rig has the node n1, and machines that claim to be n2.
type rig struct {
	t     *testing.T
	world *memnet.World
	m     *honeyant.Map
	links honeyant.NodeID
}

func newRig(t *testing.T, second string) *rig {
	return &rig{t: t, world: memnet.New(), m: &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, Address: "one:1"}, {ID: 2, Address: second}}}}
}

// bare is a machine without a guard. With instance 0 it is an older program.
func (r *rig) bare(id honeyant.NodeID, instance uint64, address string) *memnet.Node {
	r.links++
	n := r.world.Node(r.links, address)
	n.Show(id, instance)
	r.t.Cleanup(func() { n.Close() })
	return n
}

func (r *rig) guarded(id honeyant.NodeID, instance uint64, address string) *Guard {
	g := New(r.t.Context(), Options{Self: id, Instance: instance, Port: memPort{r.bare(id, instance, address)},
		Map: func() *honeyant.Map { return r.m }, Log: slog.New(slog.DiscardHandler)})
	r.t.Cleanup(func() { g.Close() })
	return g
}

// echo answers each byte.
func echo(n rpc.Network) {
	l := n.Listen(rpc.ProtoControl)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				io.Copy(c, c)
			}()
		}
	}()
}

// served reports whether n1 answers a new connection, which stays open.
func (r *rig) served(from rpc.Network) bool {
	c, err := from.Dial(r.t.Context(), "one:1", 1, rpc.ProtoControl)
	if err != nil {
		r.t.Fatal(err)
	}
	c.Write([]byte{1})
	_, err = c.Read(make([]byte, 1))
	return err == nil
}

// Either of the two may be an older program, and either may come first.
func TestTheInstanceAtTheAddressCounts(t *testing.T) {
	for _, instances := range [][2]uint64{{5, 6}, {0, 6}, {5, 0}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, "two:1")
			g := r.guarded(1, 1, "one:1")
			original, clone := r.bare(2, instances[0], "two:1"), r.bare(2, instances[1], "image:1")
			echo(g)
			echo(original)
			echo(clone)
			r.served(clone)
			time.Sleep(time.Hour)
			if !r.served(original) || r.served(clone) {
				t.Errorf("%v: the wrong one is served", instances)
			}
			if _, err := g.Dial(t.Context(), "image:1", 2, rpc.ProtoControl); !errors.Is(err, errRefused) {
				t.Errorf("%v: a call to the image: %v", instances, err)
			}
			if got := fmt.Sprint(g.Sightings()); got != "[{n2 image two:1}]" {
				t.Errorf("%v: it reports %s", instances, got)
			}
		})
	}
}

func TestOnlyABootBehindNATWaits(t *testing.T) {
	for _, tc := range []struct {
		name      string
		old, next uint64
		waits     bool
	}{{"restart", 5, 5, false}, {"upgrade", 0, 5, false}, {"rollback", 5, 0, false}, {"boot", 5, 6, true}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, honeyant.NAT)
			g := r.guarded(1, 1, "one:1")
			echo(g)
			old := r.bare(2, tc.old, "two:1")
			r.served(old)
			old.Close()
			synctest.Wait()
			next := r.bare(2, tc.next, "two:1")
			if r.served(next) == tc.waits {
				t.Errorf("%s: it is served at once: %v", tc.name, tc.waits)
			}
			time.Sleep(Grace)
			if !r.served(next) || len(g.Sightings()) > 0 {
				t.Errorf("%s: it is refused, or reported as %v", tc.name, g.Sightings())
			}
		})
	}
}

// People start an image to try a new release, so all others may be older.
func TestCloneFindsAnOlderOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, dir := newRig(t, "two:1"), config.Layout(t.TempDir())
		echo(r.bare(1, 0, "one:1"))
		original := r.bare(2, 0, "two:1")
		echo(original)
		if err := r.guarded(2, 6, "image:1").Check(t.Context(), dir, time.Minute); !errors.Is(err, config.ErrClone) || Checked(dir, 6) {
			t.Errorf("the image: %v", err)
		}
		original.Close()
		dir = config.Layout(t.TempDir())
		if err := r.guarded(2, 5, "two:1").Check(t.Context(), dir, time.Minute); err != nil || !Checked(dir, 5) || Checked(dir, 6) {
			t.Errorf("the upgraded original: %v", err)
		}
	})
}

func TestACopiedDirectoryIsAnotherInstance(t *testing.T) {
	dir, other := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	open := func(path string) uint64 {
		d, err := config.OpenDir(path)
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		return Instance(path)
	}
	first := open(dir)
	if err := os.CopyFS(other, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if again, copied := open(dir), open(other); again != first || copied == first {
		t.Errorf("%x, then %x, and %x for the copy", first, again, copied)
	}
}
