package failover

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

func listen(t *testing.T) (*net.TCPListener, int) {
	l, err := net.Listen("tcp", Address(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.(*net.TCPListener), l.Addr().(*net.TCPAddr).Port
}

func endEach(l net.Listener) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		_, _ = io.ReadAll(conn)
		conn.Close()
	}
}

func TestAPortThatWasOnlyOpenedIsNoAnswer(t *testing.T) {
	l, port := listen(t)
	time.AfterFunc(100*time.Millisecond, func() { l.Close() })
	if new(PortCheck).Check(t.Context(), port) == nil {
		t.Error("a program that exits has answered")
	}
}

func TestAServerOfItsOwnSparesTheSearchUntilItFails(t *testing.T) {
	var c PortCheck
	searches := func() (count int) {
		for range directAnswers {
			if c.searchIsDue() {
				count++
			}
		}
		return count
	}
	if first, later := searches(), searches(); first != directAnswers || later != 1 {
		t.Errorf("%d searches in the first minute, and %d in the second", first, later)
	}
	l, port := listen(t)
	l.Close()
	if c.Check(t.Context(), port) == nil || searches() != directAnswers {
		t.Error("the next listener would not be examined")
	}
	if c.proxied.Store(true); searches() != directAnswers {
		t.Error("a port that has had a proxy is not examined at each answer")
	}
}

// A shell has the proxy's name, arguments and socket.
func TestDockersProxyIsNoAnswer(t *testing.T) {
	outer, port := listen(t)
	inner, innerPort := listen(t)
	program := filepath.Join(t.TempDir(), "docker-proxy")
	socket, err := outer.File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	_ = os.Symlink("/bin/sh", program)
	proxy := exec.Command(program, "-c", "echo; read line", "sh", "-proto", "tcp", "-host-ip", "127.0.0.1", "-host-port", strconv.Itoa(port),
		"-container-ip", "127.0.0.1", "-container-port", strconv.Itoa(innerPort))
	proxy.ExtraFiles = []*os.File{socket}
	input, _ := proxy.StdinPipe()
	output, _ := proxy.StdoutPipe()
	err = proxy.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Wait()
	defer input.Close()
	_, _ = output.Read(make([]byte, 1))
	again, err := net.FileListener(socket) // the start has made the socket a blocking one
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	go endEach(again)
	go endEach(inner)
	var check PortCheck
	other, otherPort := listen(t)
	go endEach(other)
	if err := check.Check(t.Context(), otherPort); err != nil { // as if a first proxy had just died
		t.Fatal(err)
	}
	alive := check.Check(t.Context(), port)
	inner.Close()
	if dead := check.Check(t.Context(), port); alive != nil || dead == nil {
		t.Errorf("a living server: %v; a dead one: %v", alive, dead)
	}
	input.Close()
	_ = proxy.Wait() // its read has failed
	if check.Check(t.Context(), port) == nil {
		t.Error("the end of the proxy counts as an answer")
	}
}
