package graceful

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/socket"
)

func TestASocketRefusesOthersAndListensAgain(t *testing.T) {
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	port, err := socket.FreePort()
	ok(err)
	s, err := NewSockets()
	ok(err)
	key := fmt.Sprint(":", port)
	ln, err := s.Listen(t.Context(), key, net.ListenConfig{})
	ok(err)
	defer ln.Close()
	visit := func(host string) error {
		c, err := net.Dial("tcp", host+key)
		if err != nil {
			return err
		}
		defer c.Close()
		accepted, err := ln.Accept()
		ok(err)
		return accepted.Close()
	}
	passOn := func() error {
		files, _, err := s.passOn()
		return errors.Join(err, closeAll(files))
	}
	for _, reopen := range []func() error{func() error { return s.Refuse() }, passOn} {
		ok(s.Refuse(port))
		if err := visit("127.0.0.2"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("a visitor: %v", err)
		}
		ok(visit("127.0.0.1"))
		ok(reopen())
		ok(visit("127.0.0.2"))
	}

	// systemd passes on the socket of a gateway that was killed while it refused.
	kept, err := duplicate(s.held[key].file, key)
	ok(errors.Join(err, ln.Close(), onDescriptor(kept, stopListening)))
	s.inherited = []*inherited{{key: key, file: kept}}
	ln, err = s.Listen(t.Context(), key, net.ListenConfig{})
	ok(err)
	ok(errors.Join(visit("127.0.0.2"), ln.Close()))
}
