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
	name := migrationName(m.App)
	if err := EndMigration(ctx, m.App); err != nil {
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

func migrationName(app string) string { return source.ComposeName(app) + "_migration" }

// EndMigration kills the container that a deploy has left on this machine, if there is one.
func EndMigration(ctx context.Context, app string) error {
	err := ask(ctx, http.MethodDelete, "/containers/"+url.PathEscape(migrationName(app))+"?force=1", nil)
	if errors.Is(err, errAbsent) {
		return nil
	}
	return err
}
