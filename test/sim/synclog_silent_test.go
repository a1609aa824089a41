package sim_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

// withSilentReader cuts a machine off that has the database open, and then lets machine 4 commit
// until it has a sync log. A new leader does not even know what the old one had open.
func withSilentReader(t *testing.T, test func(c *sim.Cluster, d *database, silent *sim.Host, f *vfs.File)) {
	for name, leads := range map[string]bool{"a follower": false, "the leader": true} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				setPolicy(c, "/", "trash=off")
				d, silent := newDatabase(c, 4), c.Leader()
				if !leads {
					silent = c.Host(another(c, silent.ID))
				}
				d.commit(1)
				f := claimantOn(c, silent.ID).open(databasePath)
				d.checkThrough(f)
				c.World.Isolate(silent.ID)
				sim.Sleep(8 * time.Second)
				began := time.Now()
				if d.fillLog(); time.Since(began) > 15*time.Second {
					t.Errorf("the log began after %v", time.Since(began))
				}
				test(c, d, silent, f)
			})
		})
	}
}

// checkThrough reads the database through a descriptor that was open before.
func (d *database) checkThrough(f *vfs.File) {
	d.c.TB.Helper()
	got := make([]byte, len(d.acked)+1)
	if n, err := f.ReadAt(context.Background(), got, 0); err != nil || !bytes.Equal(got[:n], d.acked) {
		d.c.TB.Fatalf("%d bytes that are not the %d acknowledged ones: %v", n, len(d.acked), err)
	}
}

func TestLogBesideASilentMachineSurvives(t *testing.T) {
	withSilentReader(t, func(c *sim.Cluster, d *database, silent *sim.Host, f *vfs.File) {
		c.PowerOff(4)
		d.check(another(c, silent.ID), databasePath)
		c.Heal()
		d.checkThrough(f)
	})
}

func TestReturningMachineSharesALoggedFileAgain(t *testing.T) {
	withSilentReader(t, func(c *sim.Cluster, d *database, _ *sim.Host, f *vfs.File) {
		ctx := context.Background()
		c.Heal()
		d.checkThrough(f)
		for range 5 {
			d.commit(10)
			_, err := f.WriteAt(ctx, []byte("appended"), 0, vfs.WriteFlags{Append: true})
			mustAll(c, err)
			d.acked = append(d.acked, "appended"...)
			sim.Sleep(2 * time.Second)
			d.checkThrough(d.f)
		}
		_, err := d.f.WriteAt(ctx, []byte("closed"), int64(len(d.acked)), vfs.WriteFlags{})
		mustAll(c, err, d.f.Flush(ctx, 0)) // durable, because the other machine uses the file
		d.acked = append(d.acked, "closed"...)
		c.PowerOff(4)
		sim.Sleep(2 * time.Second)
		d.checkThrough(f)
	})
}

// Rule 22. A file without committed bytes would otherwise count as temporary, and lose the others.
func TestDeletedFileWaitsForASilentMachine(t *testing.T) {
	for _, emptied := range []bool{false, true} {
		withSilentReader(t, func(c *sim.Cluster, d *database, _ *sim.Host, f *vfs.File) {
			ctx, m, last := context.Background(), claimantOn(c, 4), bytes.Repeat([]byte("closed"), 1000)
			if emptied {
				_, err := d.h.Volume().SetAttr(ctx, &meta.SetAttr{Ino: d.f.Ino(), Valid: meta.SetSize})
				mustAll(c, err)
				d.acked = nil
			}
			for _, name := range []string{"a", "b", "c"} { // so that the removal is made under the leases
				mustAll(c, m.create("db", name))
			}
			_, err := d.f.WriteAt(ctx, last, int64(len(d.acked)), vfs.WriteFlags{})
			mustAll(c, err, d.f.Flush(ctx, 0), d.f.Release(ctx, 0), m.Remove(ctx, databasePath), m.Sync(ctx))
			d.acked = append(d.acked, last...)
			sim.Sleep(3 * time.Minute)
			c.Heal()
			d.checkThrough(f)
			mustAll(c, f.Release(ctx, 0))
			c.Eventually("the deletion", time.Minute, func() bool {
				_, err := c.Host(4).Volume().GetAttr(ctx, f.Ino())
				return errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist)
			})
			awaitSafe(c)
			fsck(c)
		})
	}
}
