package fuse

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

func connectToNewHolder(t *testing.T) *holder.Client {
	dir := t.TempDir()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	client, err := holder.Start(t.Context(), dir, func(context.Context) error {
		serving.Go(func() { holder.Serve(t.Context(), dir, holder.Options{Log: slog.New(slog.DiscardHandler)}) })
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// Both mounts are superseded. Pipes stand in for their devices.
func TestMountsAtOnePathKeepTheirCopiesApart(t *testing.T) {
	client := connectToNewHolder(t)
	held := &Outlive{Holder: func() *holder.Client { return client }}
	notice := binary.NativeEndian.AppendUint32(nil, 4)
	mount := func() (n *notifiers, kernel, device *os.File) {
		kernel, device, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { kernel.Close(); device.Close() })
		kernel.SetReadDeadline(time.Now().Add(time.Minute))
		return &notifiers{held: held, path: "/srv/colony", fd: int(device.Fd()), superseded: true}, kernel, device
	}
	notify := func(n *notifiers, kernel *os.File) {
		t.Helper()
		notifier, err := n.open()
		if err != nil {
			t.Fatal(err)
		}
		defer notifier.Close()
		if answered, err := notifier.Write(notice); !answered || err != nil {
			t.Fatal(answered, err)
		}
		if _, err := io.ReadFull(kernel, make([]byte, len(notice))); err != nil {
			t.Fatal(err)
		}
	}
	present, presentKernel, _ := mount()
	defer present.close()
	detached, detachedKernel, detachedDevice := mount()
	notify(present, presentKernel)
	notify(detached, detachedKernel)
	notify(present, presentKernel)

	detached.close()
	detachedDevice.Close()
	if _, err := detachedKernel.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection is still open: %v", err)
	}
	notify(present, presentKernel)
}

// The daemon must not write a notification itself because an idle notifier has lost its device.
func TestHolderStillNotifiesASupersededMount(t *testing.T) {
	const path = "/srv/superseded"
	client := connectToNewHolder(t)
	hold := func() (kernel, device *os.File) {
		kernel, device, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { kernel.Close(); device.Close() })
		kernel.SetReadDeadline(time.Now().Add(time.Minute))
		supersede(path)
		if err := client.Hold(path, 0, device); err != nil {
			t.Fatal(err)
		}
		return kernel, device
	}
	kernel, device := hold()
	n := newNotifiers(&Outlive{Holder: func() *holder.Client { return client }}, path, int(device.Fd()), 0)
	defer n.close()
	pool := newNotifierPool(n.open, askHolderAgain)
	defer pool.closeIdle()
	notice := binary.NativeEndian.AppendUint32(nil, 4)
	for range 2 {
		if answered, err := pool.write(notice); !answered || err != nil {
			t.Fatal(answered, err)
		}
		if _, err := io.ReadFull(kernel, make([]byte, len(notice))); err != nil {
			t.Fatal(err)
		}
		hold()
	}
}
