package failover

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckPortTellsAServerFromItsKernel(t *testing.T) {
	for name, c := range map[string]struct {
		serve   func(net.Conn)
		answers bool
	}{
		"greets":  {func(c net.Conn) { c.Write([]byte("hello")) }, true},
		"listens": {func(c net.Conn) { io.ReadAll(c); c.Close() }, true},
		"resets":  {func(c net.Conn) { io.ReadAll(c); c.(*net.TCPConn).SetLinger(0); c.Close() }, true},
		"hangs":   {},
	} {
		l, err := net.Listen("tcp", Address(0))
		if err != nil {
			t.Fatal(err)
		}
		port, limit := l.Addr().(*net.TCPAddr).Port, 100*time.Millisecond
		if c.serve != nil {
			limit = time.Minute
			go func() {
				if conn, err := l.Accept(); err == nil {
					c.serve(conn)
				}
			}()
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		if err := new(PortCheck).Check(ctx, port); (err == nil) != c.answers {
			t.Errorf("a server that %s: %v", name, err)
		}
		if err := CheckFree(port); err == nil || !strings.Contains(err.Error(), "ss -ltnp") {
			t.Errorf("a port that is taken: %v", err)
		}
		cancel()
		l.Close()
	}
}

// hangsAfter returns when a run is judged to hang, or 0 if it is not within three hours.
func hangsAfter(t *testing.T, h *Health, answer func(age time.Duration) (time.Duration, error), activity func(age time.Duration) Activity) time.Duration {
	began := time.Now()
	h.Check = func(ctx context.Context, _ int) error {
		delay, err := answer(time.Since(began))
		select {
		case <-time.After(delay + 1):
			return err
		case <-ctx.Done():
			return os.ErrDeadlineExceeded
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
	defer synctest.Wait()
	defer cancel()
	if h.awaitHang(ctx, func(context.Context) Activity { return activity(time.Since(began)) }) == "" {
		return 0
	}
	return time.Since(began)
}

func answersUntil(end time.Duration) func(time.Duration) (time.Duration, error) {
	return func(age time.Duration) (time.Duration, error) {
		if age < end {
			return 0, nil
		}
		return time.Hour, errors.New("never")
	}
}

func idle(time.Duration) Activity { return Activity{} }

func TestSlowIsNotDead(t *testing.T) {
	refuses := func(time.Duration) (time.Duration, error) { return 0, syscall.ECONNREFUSED }
	works := func(age time.Duration) Activity {
		return Activity{Bytes: uint64(min(age, time.Hour)/time.Second) << 17}
	}
	for name, c := range map[string]struct {
		answer   func(time.Duration) (time.Duration, error)
		activity func(time.Duration) Activity
		want     time.Duration
	}{
		"well":               {answersUntil(24 * time.Hour), idle, 0},
		"takes 25 s":         {func(time.Duration) (time.Duration, error) { return 25 * time.Second, nil }, idle, 0},
		"hangs":              {answersUntil(time.Minute), idle, 90 * time.Second},
		"hangs, others work": {answersUntil(time.Minute), works, 90 * time.Second},
		"never listens":      {refuses, idle, 10 * time.Minute},
		"recovers for 1 h":   {refuses, works, 70 * time.Minute},
		"the colony stalls": {answersUntil(time.Minute), func(age time.Duration) Activity { return Activity{Stalled: age <= time.Hour} },
			time.Hour + 30*time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := hangsAfter(t, new(Health), c.answer, c.activity); got != c.want {
				t.Errorf("%s: it is stopped after %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestAFirstAnswerIsToldAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const start = 300 * time.Millisecond
		began := time.Now()
		var told []time.Duration
		h := &Health{news: make(chan struct{}, 1), Answered: func() { told = append(told, time.Since(began)) }}
		hangsAfter(t, h, func(age time.Duration) (time.Duration, error) {
			if age < start {
				return 0, syscall.ECONNREFUSED
			}
			return 0, nil
		}, idle)
		if len(told) != 1 || told[0] > start+start/10 || len(h.news) != 1 {
			t.Errorf("an answer after %s is told after %s, and wakes %d reports", start, told, len(h.news))
		}
	})
}

func TestEachRestartDoublesItsLimitUntilTheCommandHasHealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(Health)
		for i, c := range []struct{ well, limit time.Duration }{
			{time.Minute, 30 * time.Second}, {time.Minute, time.Minute}, {0, 10 * time.Minute}, {0, 20 * time.Minute},
			{time.Minute, 2 * time.Minute}, {time.Hour, 30 * time.Second},
		} {
			if got := hangsAfter(t, h, answersUntil(c.well), idle) - c.well; got != c.limit {
				t.Errorf("run %d is stopped after %s of silence, want %s", i, got, c.limit)
			}
		}
	})
}
