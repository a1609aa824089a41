package socket

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// The kernel picks among some thousand ports, so 500 that are not held repeat almost surely.
func TestNoPortIsGivenTwice(t *testing.T) {
	given := map[string]bool{}
	for range 500 {
		address := FreeAddressFor(t, "127.0.0.1")
		if given[address] {
			t.Fatalf("%s was reserved twice", address)
		}
		given[address] = true
	}
	for range 500 {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ln.Close()
		if given[ln.Addr().String()] {
			t.Fatalf("another listener got the reserved %s", ln.Addr())
		}
	}
}

func TestAServerCanTakeItsPort(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "127.0.20.49", ""} {
		address := FreeAddressFor(t, host)
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("%s before the server starts: %v", address, err)
		}
		ln, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		ln.Close()
	}
}
