package daemon

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestDaysOfThoseThatAnswer(t *testing.T) {
	dl := &dayLog{self: 1, known: always(colonyOf("", "", "", "d", "r")), control: calling{2: new(dayLog).serve, 3: olderProgram, 5: new(dayLog).serve}}
	all, err := dl.days(t.Context(), api.None{})
	if got := slices.Sorted(maps.Keys(all)); err != nil || !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestTheSavedDayIsShownRightAfterAStart(t *testing.T) {
	dl := &dayLog{self: 1, file: filepath.Join(t.TempDir(), dayFile), known: always(colonyOf("")), facts: always(alerts.Facts{CPUs: 1})}
	one := []float64{7}
	text, _ := json.Marshal(alerts.Day{Until: time.Now(), Step: 320, CPU: one, Memory: one, Network: one, Disk: one})
	if err := os.WriteFile(dl.file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	dl.monitor(ctx)
	if all, _ := dl.days(t.Context(), api.None{}); !slices.Equal(all["n1"].CPU, one) {
		t.Errorf("got %+v", all)
	}
}
