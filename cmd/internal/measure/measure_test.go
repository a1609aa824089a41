package measure

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// Wall, user and system time, each with its spread, stand in one line; a way is stated beside the
// disk (A7, A16).
func TestTableOfARun(t *testing.T) {
	run := &bench.Run{Results: []bench.Result{
		{Name: "spawn.hello", Unit: "ms", Median: 1, MAD: 0.1, Samples: []float64{1, 1}, Also: []bench.Also{{Name: "user", Value: 0.5, Unit: "ms"}, {Name: "user_mad", Value: 0.25, Unit: "ms"}, {Name: "sys", Value: 0.3, Unit: "ms"}, {Name: "sys_mad", Value: 0.2, Unit: "ms"}}},
		{Name: "disk.write.seq", Group: "disk", Unit: "MB/s", Median: 70},
		{Name: "ssh.system.aes128gcm", Group: "ssh", Unit: "MB/s", Median: 50, Tainted: true},
	}}
	if row := strings.Join(resultRow(run, &run.Results[0]), "|"); !strings.Contains(row, "1.00|ms|10 %") || !strings.Contains(row, "user 0.50 ±0.25 ms, sys 0.30 ±0.20 ms") {
		t.Error(row)
	}
	if row := strings.Join(resultRow(run, &run.Results[2]), "|"); !strings.Contains(row, "0.71 × local disk") || !strings.HasSuffix(row, "|*") {
		t.Error(row)
	}
}

func TestMomentsToMeasureAgain(t *testing.T) {
	draws := []float64{0.75, 0.25, 0.5}
	got := pauses(4, 100*time.Hour, func() float64 { d := draws[0]; draws = draws[1:]; return d })
	if want := []time.Duration{0, 25 * time.Hour, 25 * time.Hour, 25 * time.Hour}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got := pauses(1, time.Hour, nil); !slices.Equal(got, []time.Duration{0}) {
		t.Errorf("once: %v", got)
	}
}

// Days may lie between two measurements: what was true of the disk before the first says nothing
// about the second.
func TestEachMeasurementIsPlannedAnew(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "in")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	b := &Bench{Options: bench.Options{Groups: []string{"disk"}, Dir: dir}}
	plan, err := bench.MakePlan(t.Context(), b.Options)
	if err != nil {
		t.Fatal(err)
	}
	measured := 0
	err = b.repeat(t.Context(), plan, []time.Duration{0, 0}, func(*bench.Plan) error {
		measured++
		return os.Remove(dir)
	})
	if (command.Program{Code: func(error) int { return command.Failed }}).ExitCode(err) != command.Refused || measured != 1 {
		t.Errorf("measured %d times, %v", measured, err)
	}
}

// The whole colony is measured in two parts: what could not be kept of the first is told, though
// the second was.
func TestRunThatWasNotKeptIsNotForgotten(t *testing.T) {
	var c colonyRuns
	for _, line := range []string{`{"kept":{"nodes":["n2"],"error":"no space"}}`, `{"kept":{"nodes":["n1","n2"]}}`} {
		if err := c.line([]byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	if c.kept == nil || c.kept.Error != "no space" {
		t.Errorf("%+v", c.kept)
	}
}
