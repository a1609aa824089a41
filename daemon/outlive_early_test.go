package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// A holder may come before the first mount: for Docker's driver, or in a container of its own.

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// A mount made with --once stands for any writer that the holder does not know.
func TestAHolderWithoutAMountKeepsUnsyncedWrites(t *testing.T) {
	p := newProcesses(t, 1, nil)[0]
	colony := p.m.Colony
	p.m.OK("umount", p.path)
	p.end(syscall.SIGTERM)
	colony.Until(endDeadline, "the first holder to end", func() bool { return !holder.Listens(p.m.Dir) })
	p.m.Spawn(p.m.Command(context.Background(), p.m.Program, "hold", "--dir", p.m.Dir), p.m.Log)
	colony.Until(endDeadline, "a new holder", func() bool { return holder.Listens(p.m.Dir) })
	p.start()
	p.m.OK("mount", "--once", p.path)
	log, err := open(p.path+"/log", unix.O_CREAT|unix.O_WRONLY)
	must(t, err)
	_, err = log.WriteString("not synced")
	p.end(syscall.SIGKILL)
	log.Close()
	must(t, err)
	p.start()
	p.m.OK("mount", p.path)
	if got, err := os.ReadFile(p.path + "/log"); string(got) != "not synced" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

// After a long outage, the holder has let go of the last daemon's mounts, but not of the socket.
func TestAHolderThatHasGivenUpKeepsANewMount(t *testing.T) {
	p := newPoint(t)
	must(t, p.n.Close())
	aborted := make(chan uint32, 9)
	go holder.Serve(t.Context(), p.dir, holder.Options{Patience: time.Second, Log: slog.New(slog.DiscardHandler),
		Abort: func(connection uint32) error { aborted <- connection; return nil }})
	last, err := holder.Start(t.Context(), p.dir, func(context.Context) error { return nil })
	must(t, err)
	defer last.Close()
	r, w, err := os.Pipe()
	must(t, err)
	defer w.Close()
	must(t, last.Hold("/gone", 1, r), last.Hold(holder.KeptPrefix+"socket", 0, r), r.Close(), last.Extend())
	select {
	case <-aborted:
	case <-time.After(endDeadline):
		t.Fatal("the holder does not give up")
	}

	p.n, err = Open(t.Context(), p.dir, Options{Hold: func(context.Context, string) error { return nil }})
	must(t, err)
	defer p.n.Close()
	if p.back("the outage"); len(aborted) > 0 || p.n.mounts.Kept()["socket"] == nil {
		t.Errorf("the holder has ended %d new mounts, and has kept %v", len(aborted), p.n.mounts.Kept())
	}
}

func TestARestartWithoutAMountKeepsTheSocket(t *testing.T) {
	n, dir := founded(t)
	must(t, n.Close())
	n, err := Open(t.Context(), dir, Options{Hold: func(context.Context, string) error {
		go holder.Serve(t.Context(), dir, holder.Options{Log: slog.New(slog.DiscardHandler)})
		return nil
	}})
	must(t, err)
	must(t, n.mounts.Keep("socket", os.Stdin), n.Leave())
	next, left, err := holder.Connect(dir)
	must(t, err)
	defer next.End()
	if !left.Orderly || len(left.Held) != 1 || left.Held[0].Name != holder.KeptPrefix+"socket" {
		t.Errorf("the next daemon finds %+v", left)
	}
}

func TestAHolderThatIsGoneKeepsNoMountAway(t *testing.T) {
	p := newPoint(t)
	must(t, p.command("umount"), p.n.Close())
	l, err := net.Listen("unixpacket", holder.Socket(p.dir)+".new")
	must(t, err)
	accepted := make(chan net.Conn, 1)
	go func() { // it agrees to everything
		conn, err := l.Accept()
		for accepted <- conn; err == nil; {
			if _, err = conn.Read(make([]byte, 4096)); err == nil {
				_, err = conn.Write([]byte(`{"do":"done"}`))
			}
		}
	}()
	p.n, err = Open(t.Context(), p.dir, Options{Hold: func(context.Context, string) error {
		return os.Rename(l.Addr().String(), holder.Socket(p.dir)) // it works once
	}})
	must(t, err)
	defer p.n.Close()
	must(t, p.n.mounts.Keep("socket", os.Stdin))
	must(t, l.Close(), (<-accepted).Close(), p.command("mount"))
	p.back("the holder's end")
}
