// This file keeps users' folders out of a static site, even if this gateway has not loaded the
// drive below it.

package server

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway"
)

// filesHandler stands before each file server of a complete configuration.
const filesHandler = "honeyant_files"

// needsFolders reports whether a static site may share files with a door that is left out.
func needsFolders(served, wanted []colonySite) bool {
	holds := func(outer, inner string) bool {
		return outer != "" && inner != "" && strings.HasPrefix(inner+"/", outer+"/")
	}
	if slices.ContainsFunc(served, func(s colonySite) bool { return slices.Contains(s.site.Expose, spec.ExposeOthers) }) {
		return true // the last drive may be gone
	}
	loaded := byKey(served)
	for _, frontEnd := range wanted {
		if loaded[frontEnd.entry.Key].same(frontEnd) {
			continue
		}
		for _, dir := range []string{frontEnd.site.Dav, frontEnd.site.S3, frontEnd.site.SFTP} {
			if slices.ContainsFunc(served, func(s colonySite) bool { return holds(s.site.Root, dir) || holds(dir, s.site.Root) }) {
				return true
			}
		}
	}
	return false
}

// withFolders lets all file servers go by one more users file.
func withFolders(config []byte, usersFile string) ([]byte, error) {
	config, err := gateway.Complete(config)
	if err != nil {
		return nil, err
	}
	var root any
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber() // times are nanoseconds
	if err := d.Decode(&root); err != nil {
		return nil, err
	}
	addUsersFile(root, usersFile)
	return json.Marshal(root)
}

func addUsersFile(v any, file string) {
	switch v := v.(type) {
	case []any:
		for _, inner := range v {
			addUsersFile(inner, file)
		}
	case map[string]any:
		if files, _ := v["users"].([]any); v["handler"] == filesHandler && !slices.Contains(files, any(file)) {
			v["users"] = append(files, file)
		}
		for _, inner := range v {
			addUsersFile(inner, file)
		}
	}
}
