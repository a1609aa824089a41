package cloud

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/config"
)

// Times remembers how long machines took to come up, so that the next one can be told how long it
// usually is.
type Times struct {
	path string
	// Seconds by provider and step, since the order, the newest last.
	Seconds map[string]map[Step][]float64 `json:"seconds"`
}

// timesKept is how many machines of a provider are remembered.
const timesKept = 20

// LoadTimes reads what is remembered in a file. What cannot be read is forgotten: it only serves an
// estimate.
func LoadTimes(path string) *Times {
	t := &Times{path: path}
	if raw, err := os.ReadFile(path); err != nil || json.Unmarshal(raw, t) != nil || t.Seconds == nil {
		t.Seconds = map[string]map[Step][]float64{}
	}
	return t
}

// Usual returns the median time to a step; ok is false if there was none yet.
func (t *Times) Usual(provider string, s Step) (usual time.Duration, ok bool) {
	all := slices.Sorted(slices.Values(t.Seconds[provider][s]))
	if len(all) == 0 {
		return 0, false
	}
	return time.Duration(all[len(all)/2] * float64(time.Second)), true
}

// Add remembers the steps of a machine.
func (t *Times) Add(m Made) {
	steps := t.Seconds[m.VM.Provider]
	if steps == nil {
		steps = map[Step][]float64{}
		t.Seconds[m.VM.Provider] = steps
	}
	for s, at := range m.At {
		list := append(steps[s], at.Seconds())
		steps[s] = list[max(0, len(list)-timesKept):]
	}
}

// Save writes the file.
func (t *Times) Save() error {
	raw, err := json.MarshalIndent(t, "", "  ")
	if err != nil {
		return err
	}
	return config.WriteFile(t.path, append(raw, '\n'), 0o644)
}
