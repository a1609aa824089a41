// This file finds the processes of a service's containers, whose memory counts as the service's. It
// starts no engine, and has a short deadline.

package compose

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// Processes returns the first process of each running container, as far as the engine tells.
func (p Project) Processes(ctx context.Context) (all []int) {
	path, named := strings.CutPrefix(os.Getenv("DOCKER_HOST"), "unix://")
	if !named {
		path = engineSocket
	}
	if _, absent := os.Stat(enginePID); p.Dir == "" || !named && absent != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	engine := socket.New(path, socket.Options{})
	ids, _ := p.list(ctx, engine) // the next look may have more luck
	for _, id := range ids {
		if pid := firstProcess(ctx, engine, id); pid != 0 {
			all = append(all, pid)
		}
	}
	return all
}

func firstProcess(ctx context.Context, engine *socket.Client, id string) int {
	resp, err := engine.Do(ctx, http.MethodGet, "/containers/"+url.PathEscape(id)+"/json", nil)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	var c struct{ State struct{ Pid int } }
	_ = json.NewDecoder(resp.Body).Decode(&c) // a refusal names no process
	return c.State.Pid
}
