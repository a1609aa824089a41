package sim_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// Real time must not end a lease, or tests would depend on the speed of the machine.
func TestLeasesIgnoreRealTime(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		at := sim.Files{Host: c.Host(c.Leader().ID%3 + 1), Unsynced: true}
		create := func(name string) {
			if err := at.Create(context.Background(), name, nil); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 20 {
			create(fmt.Sprint(i))
		}
		// A system call does not move fake time.
		for left := syscall.NsecToTimespec(int64(3 * time.Second)); syscall.Nanosleep(&left, &left) == syscall.EINTR; {
		}
		sim.Sleep(25 * time.Millisecond) // a reading of the kernel's clock would be renewed
		before := at.Host.Volume().Stats().Journal.Local
		create("after")
		if at.Host.Volume().Stats().Journal.Local == before {
			t.Error("the change went to the leader: the lease has ended")
		}
	})
}
