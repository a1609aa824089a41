package standby

import (
	"net"
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
)

func TestNoWallRisesBeforeAnotherProgramsAddress(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.2:0")
	check(t, err)
	defer other.Close()
	var h Host
	s := &hosting.Service{Port: other.Addr().(*net.TCPAddr).Port}
	if lack := h.checkPort(s); lack != nil {
		t.Errorf("without a wall both can listen: %v", lack)
	}
	s.PortAccess = hosting.PortClosed
	if h.checkPort(s) == nil {
		t.Error("the wall would cut the other program off")
	}
	conn, err := net.Dial("tcp", other.Addr().String())
	check(t, err)
	defer conn.Close()
	s.Port = conn.LocalAddr().(*net.TCPAddr).Port
	if wallWouldCutOff(s) {
		t.Error("an outgoing connection passes the wall")
	}
}
