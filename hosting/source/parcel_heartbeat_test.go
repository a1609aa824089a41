package source

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// lossyPipe drops what is written while it is down, as a broken network does.
type lossyPipe struct {
	*io.PipeWriter
	isDown atomic.Bool
}

func (p *lossyPipe) Write(b []byte) (int, error) {
	if p.isDown.Load() {
		return len(b), nil
	}
	return p.PipeWriter.Write(b)
}

func TestAReceiverNoticesThatItsSenderHasGone(t *testing.T) {
	for _, c := range []struct {
		name  string
		older bool // the sender closes its stream after the files
		leave func(*lossyPipe)
		after time.Duration
	}{
		{"killed", false, func(p *lossyPipe) { p.Close() }, time.Second},
		{"cut off", false, func(p *lossyPipe) { p.isDown.Store(true) }, heartbeatDeadline + time.Second},
		{"older", true, func(p *lossyPipe) { p.Close() }, time.Hour},
	} {
		request := packed(t, map[string]string{"a": "first"})
		synctest.Test(t, func(t *testing.T) {
			theirInput, to := io.Pipe()
			from, theirOutput := io.Pipe()
			defer theirOutput.Close()
			defer theirInput.Close()
			line := &lossyPipe{PipeWriter: to}
			s := Sender{Request: request, To: line, From: from, Output: io.Discard, Progress: func(int64, int64) {}}
			go s.Run()
			in, err := Receive(theirInput, theirOutput)
			if err != nil || !in.Request.Heartbeats {
				t.Fatalf("no heartbeats are agreed: %v", err)
			}
			contents, _ := in.Ask([]int{0})
			if _, err := io.CopyN(io.Discard, contents, int64(len("first"))); err != nil {
				t.Fatal(err)
			}
			in.Request.Heartbeats = !c.older
			hasGone := in.WatchSender()
			time.Sleep(time.Hour)
			if hasGone() {
				t.Errorf("%s: a sender that waits has gone", c.name)
			}
			c.leave(line)
			time.Sleep(c.after)
			if hasGone() == c.older {
				t.Errorf("%s: after %s, gone is %v", c.name, c.after, hasGone())
			}
		})
	}
}
