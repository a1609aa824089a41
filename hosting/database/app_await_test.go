package database

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// recovering is a PostgreSQL that refuses some logins before it asks for a password.
func recovering(t *testing.T, refusals int32) (_ *spec.AppDatabase, logins *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	logins = new(atomic.Int32)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			answer := "R"
			if logins.Add(1) <= refusals {
				answer = "E"
			}
			_, _ = c.Read(make([]byte, 100))
			_, _ = c.Write([]byte(answer))
			c.Close()
		}
	}()
	return &spec.AppDatabase{Recipe: "postgres", Address: l.Addr().String()}, logins
}

func TestAStartWaitsForItsDatabase(t *testing.T) {
	for _, refusals := range []int32{0, 2} {
		d, logins := recovering(t, refusals)
		var said []string
		awaitServer(t.Context(), d, StartPatience, func(text string) { said = append(said, text) })
		if logins.Load() != refusals+1 || len(said) != int(min(refusals, 1)) {
			t.Errorf("%d refusals: it tried %d times, and said %q", refusals, logins.Load(), said)
		}
	}
}

func TestALostDatabaseOnlyDelaysAStart(t *testing.T) {
	const limit = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	d, _ := recovering(t, 1000)
	var last string
	awaitServer(ctx, d, limit, func(text string) { last = text })
	if last != "its database does not answer, so it starts without" {
		t.Errorf("it said %q", last)
	}
}
