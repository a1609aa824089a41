package daemon

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
)

// methodDay asks a node what its machine did in the last day: alerts.Day as JSON.
const methodDay = cluster.MethodFree + 4

const (
	// dayFile keeps the last day over a restart.
	dayFile = "day.json"
	// dayEvery is the sampling interval, and daySaved the interval for saving the samples.
	dayEvery = 10 * time.Second
	daySaved = 10 * time.Minute
)

// dayLog keeps the last day of this machine's usage, and fetches that of the others.
type dayLog struct {
	self    honeyant.NodeID
	file    string
	log     *slog.Logger
	control rpc.Caller
	known   func() *honeyant.Map // this node's newest map
	facts   func() alerts.Facts

	text atomic.Pointer[[]byte] // alerts.Day as JSON; nil until something was seen
}

// monitor samples the machine's usage.
func (dl *dayLog) monitor(ctx context.Context) {
	var r alerts.Recorder
	if text, err := os.ReadFile(dl.file); err == nil {
		_ = json.Unmarshal(text, &r.Day) // a damaged one is begun anew
	}
	saved := time.Now()
	tick := time.NewTicker(dayEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		// The saved day is shown at once: the next step may take five minutes.
		if r.Add(time.Now(), dl.facts()) || first {
			text, err := json.Marshal(r.Day)
			dl.text.Store(&text)
			if err == nil && time.Since(saved) >= daySaved {
				saved = time.Now()
				err = config.WriteFile(dl.file, text, 0o600)
			}
			if err != nil {
				dl.log.Debug("cannot save today's usage samples", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (dl *dayLog) serve(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
	if text := dl.text.Load(); text != nil {
		return *text, nil
	}
	return []byte("{}"), nil
}

// days returns the last day's usage of each machine that answers, by ID.
func (dl *dayLog) days(ctx context.Context, _ api.None) (map[string]alerts.Day, error) {
	return askEveryone[alerts.Day](ctx, dl.self, dl.known(), dl.control, methodDay, dl.serve), nil
}
