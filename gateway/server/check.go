package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// redirectWrites changes a configuration so that setting it up writes to dir only: its log files
// and its certificates stay as they are. The places of the logs are looked at instead.
func redirectWrites(config []byte, dir string) ([]byte, error) {
	var root map[string]any
	if err := json.Unmarshal(config, &root); err != nil {
		return nil, err
	}
	aside := func() any { return map[string]any{"module": "file_system", "root": dir} }
	root["storage"] = aside()
	var faults error
	var walk func(any)
	walk = func(v any) {
		switch v := v.(type) {
		case map[string]any:
			if storage, ok := v["storage"].(map[string]any); ok && storage["module"] != nil {
				v["storage"] = aside()
			}
			if writer, ok := v["writer"].(map[string]any); ok && writer["output"] == "file" {
				name, _ := writer["filename"].(string)
				if err := writable(name); err != nil {
					faults = errors.Join(faults, fmt.Errorf("log file %s: %w", name, err))
				}
				v["writer"] = map[string]any{"output": "discard"}
			}
			for _, inner := range v {
				walk(inner)
			}
		case []any:
			for _, inner := range v {
				walk(inner)
			}
		}
	}
	walk(root)
	quieten(root)
	if faults != nil {
		return nil, faults
	}
	return json.Marshal(root)
}

// quieten keeps the default log from telling of servers that start and stop: a check runs none.
func quieten(root map[string]any) {
	logging, _ := root["logging"].(map[string]any)
	logs, _ := logging["logs"].(map[string]any)
	log, ok := logs["default"].(map[string]any)
	if ok && log["level"] == nil {
		log["level"] = "WARN"
	}
}

// writable looks whether a file could be written, or made with the directories above it.
func writable(name string) error {
	err := unix.Access(name, unix.W_OK)
	for errors.Is(err, fs.ErrNotExist) && name != filepath.Dir(name) {
		name = filepath.Dir(name)
		err = unix.Access(name, unix.W_OK|unix.X_OK)
	}
	return err
}
