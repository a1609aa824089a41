package container

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// engineSocket is where the Compose file puts the engine's socket.
const engineSocket = "/run/docker.sock"

const (
	askDeadline     = 30 * time.Second // for the engine to describe containers
	restartDeadline = 10 * time.Minute // it includes the container's own stop_grace_period
)

// engine is a client for the few calls of Docker's API that are needed here.
type engine struct{ api *socket.Client }

// listed is a line of the engine's list of containers.
type listed struct {
	ID     string `json:"Id"`
	Mounts []struct{ Type, Source string }
}

// inspected is a part of what `docker inspect` prints.
type inspected struct {
	Name  string
	State struct {
		Status string
		Pid    int
		Error  string // of the last start
	}
	HostConfig struct{ RestartPolicy struct{ Name string } }
}

func (e engine) list(ctx context.Context) (all []listed, err error) {
	err = e.call(ctx, askDeadline, http.MethodGet, "/containers/json?all=1", &all)
	return all, err
}

func (e engine) inspect(ctx context.Context, id string) (c inspected, err error) {
	err = e.call(ctx, askDeadline, http.MethodGet, "/containers/"+id+"/json", &c)
	return c, err
}

// do starts or restarts a container.
func (e engine) do(ctx context.Context, verb, id string) error {
	return e.call(ctx, restartDeadline, http.MethodPost, "/containers/"+id+"/"+verb, nil)
}

func (e engine) call(ctx context.Context, deadline time.Duration, method, target string, result any) error {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	resp, err := e.api.Do(ctx, method, target, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		var refusal struct{ Message string }
		_ = json.NewDecoder(resp.Body).Decode(&refusal) // then the status has to do
		return fmt.Errorf("the engine answers %s: %s", resp.Status, refusal.Message)
	}
	if result == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(result)
}
