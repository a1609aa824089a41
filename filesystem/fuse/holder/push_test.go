package holder

import (
	"bytes"
	"io"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A pipe of one page stands in for the device: it too copies a page only after its wait.
func TestTakeoverStopsAPushThatWaits(t *testing.T) {
	dir := t.TempDir()
	serve(t, dir)
	c := holdPipe(t, dir)
	kernel, device, err := os.Pipe()
	must(t, err)
	defer kernel.Close()
	must(t, kernel.SetReadDeadline(time.Now().Add(testDeadline)))
	room, err := unix.FcntlInt(device.Fd(), unix.F_SETPIPE_SZ, 1)
	must(t, err)
	must(t, c.Hold("/pushed", 8, device))
	must(t, device.Close())
	pusher, err := c.Pusher("/pushed")
	must(t, err)
	defer pusher.Close()
	notice := bytes.Repeat([]byte{'x'}, pushHeader+mostPushed)
	answers := make(chan bool)
	push := func() {
		answered, _ := pusher.Write(notice)
		answers <- answered
	}

	go push()
	got := make([]byte, len(notice))
	_, err = io.ReadFull(kernel, got)
	must(t, err)
	if !<-answers || !bytes.Equal(got, notice) {
		t.Fatal("the largest push does not arrive whole")
	}

	go push()
	_, err = kernel.Read(got[:1])
	must(t, err)
	next, left, err := Connect(dir)
	must(t, err)
	for _, h := range left.Held {
		h.File.Close()
	}
	must(t, c.Close())
	must(t, next.End())
	rest, err := io.ReadAll(kernel)
	must(t, err)
	if late := 1 + len(rest) - room; late != 0 {
		t.Errorf("%d bytes were stored after the takeover", late)
	}
	<-answers

	go push()
	if <-answers {
		t.Error("the former daemon can still push")
	}
}
