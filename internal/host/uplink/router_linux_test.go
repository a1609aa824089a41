//go:build linux && !desk

package uplink_test

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/uplink"
)

const (
	packetsASecond = 800 // about 10 Mbit/s
	serverPort     = 7268
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// router sends packets for 10.0.0.2 back as if they came from there. Those to the server wait in a
// queue of 2 s.
type router struct {
	tun      *os.File
	queue    chan []byte
	server   net.Listener
	received atomic.Int64
}

// No test may run on the first thread: Go cannot end it, so it would stay in the test's namespace.
func init() { runtime.LockOSThread() }

// newRouter moves the test into a network namespace of its own.
func newRouter(t *testing.T, congestion string) *router {
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("needs root:", err)
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skip("needs /dev/net/tun:", err)
	}
	device, err := unix.NewIfreq("up0")
	check(t, err)
	device.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	check(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, device))
	r := &router{tun: os.NewFile(uintptr(fd), "tun"), queue: make(chan []byte, 2*packetsASecond)}
	t.Cleanup(func() { r.tun.Close() })
	for _, words := range []string{"address add 10.0.0.1/32 dev up0", "link set up0 txqueuelen 5000 up", "route add 10.0.0.2 dev up0 congctl " + congestion} {
		if out, err := exec.Command("ip", strings.Fields(words)...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v: %s", words, err, out)
		}
	}
	r.server, err = net.ListenTCP("tcp4", &net.TCPAddr{Port: serverPort})
	check(t, err)
	t.Cleanup(func() { r.server.Close() })
	go r.receive()
	go r.send()
	return r
}

func (r *router) receive() {
	defer close(r.queue)
	for {
		p := make([]byte, 1500)
		n, err := r.tun.Read(p)
		if err != nil {
			return
		}
		p[15], p[19] = p[19], p[15] // the addresses; the checksums stay right
		if binary.BigEndian.Uint16(p[22:]) != serverPort {
			r.tun.Write(p[:n])
		} else if len(r.queue) < cap(r.queue) {
			r.queue <- p[:n]
		}
	}
}

func (r *router) send() {
	tick := time.Tick(8 * time.Second / packetsASecond)
	for p := range r.queue {
		r.tun.Write(p)
		if r.received.Add(1)%8 == 0 {
			<-tick
		}
	}
}

func (r *router) dial(t *testing.T) *net.TCPConn {
	conn, err := net.DialTCP("tcp4", nil, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: serverPort})
	check(t, err)
	other, err := r.server.Accept()
	check(t, err)
	t.Cleanup(func() { other.Close() })
	go io.Copy(io.Discard, other)
	return conn
}

func TestSocketGetsBBRWhereTheKernelHasIt(t *testing.T) {
	r := newRouter(t, "cubic")
	conn := r.dial(t)
	defer uplink.Share(conn).Close()
	file, err := conn.File()
	check(t, err)
	defer file.Close()
	got, err := unix.GetsockoptString(int(file.Fd()), unix.IPPROTO_TCP, unix.TCP_CONGESTION)
	check(t, err)
	if got != "bbr" && unix.SetsockoptString(int(file.Fd()), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") == nil {
		t.Errorf("the socket has %s", got)
	}
}

// The queue is counted in packets, so a busy machine does not lengthen it.
func TestUploadsKeepTheQueueShortWithCUBIC(t *testing.T) {
	r := newRouter(t, "lock cubic")
	var conns []net.Conn
	for range 16 {
		conns = append(conns, uplink.Share(r.dial(t)))
	}
	for _, conn := range conns {
		defer conn.Close()
		go func() {
			data := make([]byte, 128<<10)
			for {
				if _, err := conn.Write(data); err != nil {
					return
				}
			}
		}()
	}
	var lengths []int
	for began := time.Now(); r.received.Load() < 6*packetsASecond; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("only %d packets have arrived", r.received.Load())
		}
		lengths = append(lengths, len(r.queue))
	}
	t.Log("packets in the queue:", lengths)
	slices.Sort(lengths)
	if median := lengths[len(lengths)/2]; median == 0 || median > packetsASecond/2 {
		t.Errorf("the median is %d; want a busy link, and at most half a second", median)
	}
}
