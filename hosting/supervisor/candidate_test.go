package supervisor

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func write(t *testing.T, path, text string) {
	_ = os.MkdirAll(filepath.Dir(path), 0o755)
	err := os.WriteFile(path, []byte(text), 0o644)
	if err != nil {
		t.Fatal(err)
	}
}

func TestSettingsAreCheckedAfterAnEditAndOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checks atomic.Int32
		dir := t.TempDir()
		c := &Candidate{Dir: dir, Latest: func() spec.ServiceReport { return spec.ServiceReport{Version: 1} },
			Containers: func(context.Context) []int { return []int{os.Getpid()} },
			Settings: func(context.Context) *spec.Problem {
				checks.Add(1)
				text, _ := os.ReadFile(dir + "/my.cnf")
				return &spec.Problem{Text: string(text)}
			}}
		c.Start(t.Context())
		want := func(running bool, count int32, flaw string, checked int64) {
			t.Helper()
			c.Standing(running)
			time.Sleep(2 * candidatePace)
			synctest.Wait()
			if s := c.Standing(running); checks.Load() != count || s.Flaw.Text != flaw || s.Checked != checked || s.Free == 0 || (s.Used > 0) != running {
				t.Errorf("%d checks: %+v", checks.Load(), s)
			}
		}
		write(t, dir+"/my.cnf", "")
		want(false, 0, "", 0)
		want(true, 1, "", 0)
		c.Check(5)
		want(true, 2, "", 5)
		write(t, dir+"/my.cnf", "a typo")
		want(true, 3, "a typo", 5)
	})
}

func TestMemoryIsMeasuredOnlyAfterWork(t *testing.T) {
	var walks int64
	g := gauge{footprint: func(proc.Process) int64 {
		walks++
		return 100
	}}
	for i, step := range []struct {
		ticks map[int]uint64
		walks int64
	}{
		{map[int]uint64{1: 5, 2: 0}, 2},
		{map[int]uint64{1: 5, 2: 0}, 2},
		{map[int]uint64{1: 5, 2: 1}, 4},
		{map[int]uint64{1: 5, 2: 1, 3: 0}, 7},
		{map[int]uint64{1: 5}, 8},
	} {
		if bytes := g.read(step.ticks); bytes != 100*int64(len(step.ticks)) || walks != step.walks {
			t.Errorf("step %d: %d bytes, after %d walks", i, bytes, walks)
		}
	}
}

func TestServicesLookAtTheirSettingsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := make(chan time.Time, 3)
		for range cap(looks) {
			c := &Candidate{Dir: t.TempDir(), Latest: func() spec.ServiceReport { return spec.ServiceReport{} },
				Containers: func(context.Context) []int { return nil },
				Settings: func(context.Context) *spec.Problem {
					looks <- time.Now()
					return nil
				}}
			write(t, c.Dir+"/my.cnf", "")
			c.Start(t.Context())
			c.Standing(true)
			time.Sleep(candidatePace / 4)
		}
		if first, second, third := <-looks, <-looks, <-looks; !first.Equal(second) || !first.Equal(third) {
			t.Error(first, second, third)
		}
	})
}
