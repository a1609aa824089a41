package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// Places of the engine, below /run.
const (
	pluginSocket = "docker/plugins/honeyant.sock"
	pluginLock   = "docker/plugins/honeyant.lock"
	engineSocket = "docker.sock"
	enginePID    = "docker.pid"
)

// runningEngine returns the engine's process ID, or 0.
func runningEngine(run string) int {
	raw, _ := os.ReadFile(filepath.Join(run, enginePID)) // then there is no number
	if pid, err := strconv.Atoi(string(bytes.TrimSpace(raw))); err == nil && pid > 0 && unix.Kill(pid, 0) != unix.ESRCH {
		return pid
	}
	return 0
}

// hasEngine reports whether an engine runs, or can start at any moment.
func hasEngine(run string) bool {
	_, err := exec.LookPath("dockerd")
	return err == nil || runningEngine(run) != 0
}

// LocalVolumes returns the names that the engine below run has given to volumes on its own disk. It
// leaves a stopped engine alone, which systemd would start for the call.
func LocalVolumes(ctx context.Context, run string) (names []string, _ error) {
	if runningEngine(run) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*askPatience)
	defer cancel()
	target := "/volumes?filters=" + url.QueryEscape(`{"driver":{"local":true}}`)
	resp, err := socket.New(filepath.Join(run, engineSocket), socket.Options{}).Do(ctx, http.MethodGet, target, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the engine answers %s", resp.Status)
	}
	var list struct{ Volumes []struct{ Name string } }
	err = json.NewDecoder(resp.Body).Decode(&list)
	for _, v := range list.Volumes {
		names = append(names, v.Name)
	}
	return names, err
}

// UsedVolumes returns the colony's volumes that the engine beside the node in dir has asked for.
func UsedVolumes(dir string) []string {
	return loadNotes(dir, "", slog.New(slog.DiscardHandler)).names()
}

func (n *notes) names() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Sorted(maps.Keys(n.all.Volumes))
}

// unused reports whether the engine has no volume of the colony.
func (d *driver) unused() bool { return len(d.notes.names()) == 0 }
