package holder

import (
	"context"
	"log/slog"
	"os"
	"testing"
	"time"
)

// away returns for how long the holder has waited for a daemon that serves, and leaves c connected.
func away(t *testing.T, c *Client) time.Duration {
	t.Helper()
	last, err := c.ask(message{Do: doTake}, nil, func(_ message, f *os.File) { f.Close() })
	must(t, err)
	return time.Duration(last.AwayMS) * time.Millisecond
}

func TestExtendStartsTheHoldersTimeAnew(t *testing.T) {
	const pause = 50 * time.Millisecond
	dir := t.TempDir()
	h := serve(t, dir)
	crashed := holdPipe(t, dir)
	must(t, crashed.conn.CloseWrite())
	crashed.conn.Read(make([]byte, 1)) // until the holder has seen that
	c, left, err := Connect(dir)
	must(t, err)
	left.Held[0].File.Close()
	c.KeepAlive(func(context.Context) error { t.Error("the holder is replaced"); return nil }, slog.New(slog.DiscardHandler))
	for range 2 {
		time.Sleep(pause)
		began := time.Now()
		must(t, c.Extend())
		time.Sleep(pause / 10)
		if waited := away(t, c); waited == 0 || waited > time.Since(began) {
			t.Errorf("%v after Extend, the holder has waited for %v", time.Since(began), waited)
		}
	}
	must(t, c.Serve(true))
	must(t, c.Extend())
	time.Sleep(pause / 10)
	if waited := away(t, c); waited != 0 || h.aborted.Load() > 0 {
		t.Errorf("a daemon serves, but the holder has waited for %v", waited)
	}
	must(t, c.Close())
	takeOver(t, dir)
}
