// This file makes the container in which a migration runs beside a lone Dockerfile's copies. The
// engine gets the variables directly, so none is on a command line or changes root's client.

package compose

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/honeyant/honeyant/hosting/source"
)

// Migration is such a container. It has the network and the volumes of a running copy.
type Migration struct {
	App, Image string
	Beside     string // the ID of that copy's container
	Env        []string
	Command    []string // it replaces the entry point, which may be the server itself
}

// Create returns a line that runs the container, which the engine removes at its end. One that an
// earlier deploy has left here is killed.
func (m Migration) Create(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, readDeadline)
	defer cancel()
	name := source.ComposeName(m.App) + "_migration"
	if err := ask(ctx, http.MethodDelete, "/containers/"+name+"?force=1", nil); err != nil && !errors.Is(err, errAbsent) {
		return nil, err
	}
	body, _ := json.Marshal(map[string]any{ // plain values
		"Image": m.Image, "Env": m.Env, "Entrypoint": m.Command, "AttachStdout": true, "AttachStderr": true,
		"Healthcheck": map[string]any{"Test": []string{"NONE"}},
		"HostConfig":  map[string]any{"AutoRemove": true, "NetworkMode": networkOf(m.App), "VolumesFrom": []string{m.Beside}},
	})
	resp, err := request(ctx, http.MethodPost, "/containers/create?name="+url.QueryEscape(name), body)
	if err != nil {
		return nil, err
	}
	return []string{"docker", "start", "--attach", name}, resp.Body.Close()
}
