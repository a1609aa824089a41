package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// A Mount call names neither its container nor whether that may write. But the engine has saved
// each container's mounts by then, and keeps the container locked until the call returns.

const (
	inspectPatience = 2 * time.Second        // for the engine to describe a container that is not locked
	lockedAfter     = 200 * time.Millisecond // a container is locked if it takes this much longer than others
)

// readsOnly reports whether a Mount call is certainly for a container that cannot write.
func readsOnly(ctx context.Context, mount, name string) bool {
	engine := proc.Of(callerOf(ctx))
	data := dataRoot(engine)
	if data == "" || strings.HasPrefix(data+"/", mount+"/") { // D4
		return false
	}
	readers, writers, err := containersOf(filepath.Join(engine.Root(), data, "containers"), name)
	if err != nil || len(readers) == 0 {
		return false
	}
	if len(writers) == 0 {
		return true
	}
	api := socket.New(filepath.Join(engine.Root(), "run/docker.sock"), socket.Options{})
	return readerIsLocked(ctx, readers, writers, func(ctx context.Context, id string) bool {
		resp, err := api.Do(ctx, http.MethodGet, "/containers/"+id+"/json", nil)
		if err != nil {
			return false
		}
		_ = resp.Body.Close() // only the status matters
		return resp.StatusCode == http.StatusOK
	})
}

// dataRoot returns where a Docker engine keeps its state; "" for another program.
func dataRoot(engine proc.Process) string {
	for _, file := range engine.Files() {
		if root, ok := strings.CutSuffix(file, "/volumes/metadata.db"); ok {
			return root
		}
	}
	return ""
}

// containersOf returns the IDs of the containers that have a volume, whether they run or not.
func containersOf(dir, name string) (readers, writers []string, _ error) {
	all, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, err
	}
	for _, container := range all {
		raw, err := os.ReadFile(filepath.Join(dir, container.Name(), "config.v2.json"))
		if errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Contains(raw, []byte(`"`+name+`"`)) {
			continue
		}
		var saved struct {
			MountPoints map[string]struct {
				Name string
				RW   *bool
			}
		}
		if err := errors.Join(err, json.Unmarshal(raw, &saved)); err != nil {
			return nil, nil, err
		}
		var has, writes bool
		for _, m := range saved.MountPoints {
			if m.Name == name {
				has, writes = true, writes || m.RW == nil || *m.RW
			}
		}
		if writes {
			writers = append(writers, container.Name())
		} else if has {
			readers = append(readers, container.Name())
		}
	}
	return readers, writers, nil
}

// readerIsLocked reports whether the engine describes all writers, so that none of them is in a
// Mount call, but not all readers.
func readerIsLocked(ctx context.Context, readers, writers []string, describes func(ctx context.Context, id string) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, inspectPatience)
	defer cancel()
	describesAll := func(ids []string) <-chan struct{} {
		done := make(chan struct{})
		go func() {
			for _, id := range ids {
				if !describes(ctx, id) {
					return
				}
			}
			close(done)
		}()
		return done
	}
	noReader := describesAll(readers)
	select {
	case <-describesAll(writers):
	case <-noReader:
		return false
	case <-ctx.Done():
		return false
	}
	select {
	case <-noReader:
		return false
	case <-time.After(lockedAfter):
		return ctx.Err() == nil
	}
}
