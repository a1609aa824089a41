package supervisor

import (
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func TestACommandThatReadsIsNotIdle(t *testing.T) {
	cat := exec.CommandContext(t.Context(), "cat")
	input, _ := cat.StdinPipe()
	err := cat.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cat.Wait() })
	synctest.Test(t, func(t *testing.T) {
		var w Work
		go w.Watch(t.Context(), "/", &spec.Service{Recipe: "redis"})
		idleAfter := func(bytes int) bool {
			_, _ = input.Write(make([]byte, bytes))
			time.Sleep(candidatePace)
			synctest.Wait()
			var r spec.ServiceReport
			w.Describe(&r, true)
			return r.Idle
		}
		for range 4 {
			if idleAfter(4 << 20) {
				t.Fatal("it is idle while it reads")
			}
		}
		for range 20 { // it empties the pipe
			if idleAfter(0) {
				return
			}
		}
		t.Error("it never rests")
	})
}
