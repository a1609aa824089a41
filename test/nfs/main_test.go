package nfs

import (
	"context"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// The addresses exist only in the test's namespace.
const (
	serverIP = "10.79.0.1"
	clientIP = "10.79.0.2"
	agentAt  = serverIP + ":7000"

	patience = 2 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv("HONEYANT_NFS") == "agent" {
		if err := runAgent(); err != nil {
			fmt.Println(err)
		}
		return
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for !ok() {
		if wait.For(ctx, 50*time.Millisecond) != nil {
			t.Fatalf("waited in vain: %s", what)
		}
	}
}

func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Skipf("%s is not installed", p)
		}
	}
}

func long(t *testing.T) {
	if testing.Short() {
		t.Skip("not in the short form")
	}
}

// process runs in the background until its test ends.
type process struct {
	*exec.Cmd
	ended chan struct{}
}

func start(t *testing.T, log string, args ...string) *process {
	t.Helper()
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	must(t, err)
	defer out.Close()
	p := &process{exec.Command(args[0], args[1:]...), make(chan struct{})}
	p.Stdout, p.Stderr, p.SysProcAttr = out, out, &syscall.SysProcAttr{Setpgid: true}
	must(t, p.Start())
	go func() {
		p.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		defer p.stop(syscall.SIGTERM)
		if text, _ := os.ReadFile(log); t.Failed() && os.Remove(log) == nil {
			t.Logf("%s ends with:\n%s", log, text[max(0, len(text)-1500):])
		}
	})
	return p
}

func (p *process) stop(signal syscall.Signal) {
	p.Process.Signal(signal)
	select {
	case <-p.ended:
	case <-time.After(30 * time.Second):
		p.Process.Kill()
	}
}

// lab is a colony of three, mounted at m1, m2 and m3 in dir. Node 1 exports all of it.
type lab struct {
	t           *testing.T
	dir, bin    string
	nodes       []*localcluster.Machine
	host, guest *machine
}

func newLab(t *testing.T) *lab {
	if os.Getenv("HONEYANT_NFS") == "" {
		t.Skip("run by make suite NAME=nfs")
	}
	self, err := os.Executable()
	must(t, err)
	bin := filepath.Dir(self)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	must(t, localcluster.Run("ip", "link", "set", "lo", "up"))
	c := localcluster.Start(t, localcluster.Options{Program: bin + "/honeyant", Memory: os.Getenv("HONEYANT_MEMORY")})
	l := &lab{t: t, dir: c.Dir, bin: bin, nodes: c.Machines, host: localMachine(t, c.Dir)}
	t.Cleanup(func() { l.host.try("ip link del tap0") })
	l.host.sh(t, "ip tuntap add tap0 mode tap; ip addr add %s/24 dev tap0; ip link set tap0 up", serverIP)
	l.export(t, 1, "m1 --no-root-squash")
	return l
}

// stop ends the daemon of node 1.
func (l *lab) stop(signal syscall.Signal) {
	if l.nodes[0].Signal(signal); !l.nodes[0].Exited(30 * time.Second) {
		l.nodes[0].Crash()
	}
}

// serve starts it again.
func (l *lab) serve(t *testing.T) {
	l.nodes[0].Launch()
	l.host.sh(t, "timeout 120 honeyant mount --wait --dir n1")
}

func (l *lab) daemons() (all []*exec.Cmd) {
	for _, m := range l.nodes {
		all = append(all, m.Daemon().Cmd)
	}
	return all
}

func (l *lab) export(t *testing.T, node int, args string) string {
	t.Helper()
	return l.host.sh(t, "honeyant export --dir n%d --to %s %s", node, clientIP, args)
}

// boot starts Linux and mounts the colony at its /tmp/nfs.
func (l *lab) boot() *lab {
	t := l.t
	ln, err := net.Listen("tcp", agentAt)
	must(t, err)
	defer ln.Close()
	script := `ip addr add ` + clientIP + `/24 dev vec0 && ip link set vec0 up && mkdir /tmp/lib &&
		ln -s "$PWD"/bin/kernels/6.1/usr/lib/uml/modules /tmp/lib/modules && modprobe -d /tmp nfsv4 &&
		HONEYANT_NFS=agent bin/nfs.test`
	kernel := start(t, l.dir+"/kernel.log", "env", "-u", "CACHE", "LIMIT=3000", "MEMORY=1G", "DEVICES=vec0:transport=tap,ifname=tap0,depth=128,gro=1",
		"test/kernels/boot.sh", "6.1", script)
	go func() {
		<-kernel.ended
		ln.Close()
	}()
	c, err := ln.Accept()
	if log, _ := os.ReadFile(l.dir + "/kernel.log"); os.Getenv("OPTIONAL") == "yes" && strings.Contains(string(log), "does not start here") {
		t.Skip("no kernel can run as a process here")
	}
	must(t, err)
	l.guest = &machine{rpc.NewClient(c), "/tmp"}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(l.guest.try("dmesg | tail"))
		}
		c.Close()
		kernel.stop(0) // it powers off by itself
	})
	l.mount(t, "/", "nfs", "vers=4.2")
	return l
}

func (l *lab) mount(t *testing.T, export, at, options string) {
	t.Helper()
	l.guest.sh(t, "mkdir -p %s; mount -i -t nfs4 -o %s,addr=%s,clientaddr=%s %[3]s:%[5]s %[1]s", at, options, serverIP, clientIP, export)
	t.Cleanup(func() { l.guest.try("timeout -s KILL 5 umount -i %s", at) })
}
