package localcluster

import (
	"context"
	"encoding/binary"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A machine may broadcast at any moment, as IPv6 does after a link has come up. Each frame here has
// a source of its own, so the bridge shows whichever it has learnt.
func TestDelayLeavesNoLearntAddress(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := New(t, Options{Machines: 2, Namespaces: true, NoMounts: true, Program: "unused"})
	var socket int
	c.Must(inNamespace(c.Machines[0].Namespace(), func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		if socket, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0); err != nil {
			return err
		}
		t.Cleanup(func() { unix.Close(socket) })
		return unix.Bind(socket, &unix.SockaddrLinklayer{Ifindex: eth0.Index})
	}))
	learnt := func() int {
		out, err := exec.Command("bridge", "-n", c.Bridge(), "fdb", "show", "dynamic").Output()
		c.Must(err)
		return strings.Count(string(out), "02:79:")
	}

	var sender sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer sender.Wait()
	defer stop()
	sender.Go(func() {
		frame := [64]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02, 0x79}
		pace := time.Tick(200 * time.Microsecond)
		for source := uint32(0); ctx.Err() == nil; source++ {
			binary.BigEndian.PutUint32(frame[8:], source)
			_, _ = unix.Write(socket, frame[:]) // a full queue may refuse it
			<-pace
		}
	})
	c.Until(startLimit, "the bridge to learn from the broadcasts", func() bool { return learnt() > 0 })
	c.Delay(0)
	if n := learnt(); n > 0 {
		t.Errorf("the bridge still knows %d addresses", n)
	}
}
