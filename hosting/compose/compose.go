// Package compose reads a project of `docker compose up`, redirects its volumes, and ends its
// containers. Those are children of the engine, so killing the command leaves them running.
//
// Invariant: a Project reads no file, which may lie on a mount that is cut off. It goes by the
// labels that Compose has given to the containers, and removes no volume.
package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	engineSocket = "/run/docker.sock"
	enginePID    = "/run/docker.pid"

	nameLabel  = "com.docker.compose.project"
	dirLabel   = nameLabel + ".working_dir"
	filesLabel = nameLabel + ".config_files"

	// removeDeadline bounds Remove, and glanceDeadline its question to an engine that the command
	// may not use at all.
	removeDeadline = 30 * time.Second
	glanceDeadline = 3 * time.Second
)

var listTarget = "/containers/json?all=1&filters=" + url.QueryEscape(`{"label":["`+nameLabel+`"]}`)

// Project selects containers: those of all Compose projects in Dir, and those of the project that
// the command line names. The zero value selects none.
type Project struct {
	Dir    string
	Name   string // of --project-name
	File   string // the first --file, if there is no Name
	Docker bool   // the command is Docker's
	Only   string // if set, the name of the one project that counts

	Keeps   bool     // Halt and Sweep spare containers with data
	Ignored []string // paths in them that have none, perhaps after a service's name and a colon
}

// Of returns the project of a command that starts in dir.
func Of(dir string, args []string) Project {
	p := Project{Dir: dir}
	program := filepath.Base(args[0])
	p.Docker = program == "docker" || program == "docker-compose" || Parse(dir, args) != nil
	end := slices.Index(args, "up")
	if !p.Docker || end < 0 {
		return p
	}
	p.Name = flagValue(args[:end], "-p", "--project-name")
	if file := flagValue(args[:end], "-f", "--file"); p.Name == "" && file != "" {
		p.File = filepath.Clean(file)
		if !filepath.IsAbs(file) {
			p.File = filepath.Join(dir, file)
		}
	}
	return p
}

// flagValue returns a flag's first value.
func flagValue(args []string, short, long string) string {
	for i, arg := range args {
		if (arg == short || arg == long) && i+1 < len(args) {
			return args[i+1]
		}
		for _, prefix := range []string{long + "=", short + "=", short} {
			if value, ok := strings.CutPrefix(arg, prefix); ok {
				return value
			}
		}
	}
	return ""
}

func (p Project) has(labels map[string]string) bool {
	if p.Only != "" {
		return labels[nameLabel] == p.Only
	}
	firstFile, _, _ := strings.Cut(labels[filesLabel], ",")
	return strings.HasPrefix(labels[dirLabel]+"/", p.Dir+"/") ||
		p.Name != "" && labels[nameLabel] == p.Name ||
		p.File != "" && firstFile == p.File ||
		firstFile == closedFile(p.Dir)
}

// Remove kills and removes the containers. Stopped ones would come back with the engine, if their
// restart policy is "always".
func (p Project) Remove() error {
	if p.engineless() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeDeadline)
	defer cancel()
	path, _ := engineAddress()
	engine := socket.New(path, socket.Options{})
	for { // the engine may still be creating one for the command
		ids, err := p.list(ctx, engine)
		switch {
		case err != nil && p.Docker:
			return unasked(err)
		case len(ids) == 0:
			return nil
		}
		if err := removeAll(ctx, engine, ids); err != nil {
			return fmt.Errorf("cannot remove the service's containers: %w. See: docker ps", err)
		}
	}
}

func unasked(err error) error {
	return fmt.Errorf("cannot ask Docker for the service's containers: %w. Start it: systemctl start docker", err)
}

func (p Project) list(ctx context.Context, engine *socket.Client) (ids []string, _ error) {
	if !p.Docker {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, glanceDeadline)
		defer cancel()
	}
	resp, err := engine.Do(ctx, http.MethodGet, listTarget, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, responseError(resp)
	}
	var all []struct {
		ID     string
		Labels map[string]string
	}
	if err := json.NewDecoder(resp.Body).Decode(&all); err != nil {
		return nil, err
	}
	for _, c := range all {
		if p.has(c.Labels) {
			ids = append(ids, c.ID)
		}
	}
	return ids, nil
}

// removeAll lets none wait for another, which may hang in a call on the mount.
func removeAll(ctx context.Context, engine *socket.Client, ids []string) error {
	faults := make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() { faults[i] = remove(ctx, engine, id) })
	}
	all.Wait()
	return errors.Join(faults...)
}

func remove(ctx context.Context, engine *socket.Client, id string) error {
	resp, err := engine.Do(ctx, http.MethodDelete, "/containers/"+url.PathEscape(id)+"?force=1", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusNoContent, http.StatusNotFound:
		return nil
	case http.StatusConflict: // somebody else is removing it
		return wait.For(ctx, 100*time.Millisecond)
	}
	return responseError(resp)
}

func responseError(resp *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // the status will do
	return fmt.Errorf("the engine answers %s: %s", resp.Status, strings.TrimSpace(string(text)))
}
