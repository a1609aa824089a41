package forward

import (
	"errors"
	"net"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheKernelNamesACallerUntilItHasClosed(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	runtime.LockOSThread() // for good, so the thread ends with the test
	user := os.Geteuid()
	if user == 0 {
		user = 70002
	}
	_ = unix.Setfsuid(user) // the test notices
	far, err := net.Dial("tcp4", l.Addr().String())
	_ = unix.Setfsuid(os.Geteuid())
	near, unaccepted := tcpListener{l}.Accept()
	if err := errors.Join(err, unaccepted); err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	from, to := addrPort(far.LocalAddr()), addrPort(far.RemoteAddr())
	who, err := near.Caller()
	asked, unasked := askSocketUser(from, to)
	listed, unlisted := searchSocketUser(from, to)
	if err := errors.Join(err, unasked, unlisted); err != nil || who != (Caller{User: uint32(user)}) || asked != who.User || listed != who.User {
		t.Errorf("the caller is %v, %d and %d: %v", who, asked, listed, err)
	}
	far.Close()
	if who, err := near.Caller(); err == nil {
		t.Errorf("a closed socket counts as %v", who)
	}
	if id, err := askSocketUser(to, to); err == nil {
		t.Errorf("a listener counts as a caller of the user %d", id)
	}
}
