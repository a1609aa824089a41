// The colony knows the sites of `gateway add` only from the setups that its machines have saved.

package spec

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// additionsFile ends the name under which a machine's setup has what `gateway add` has added.
const additionsFile = "Caddyfile.added"

// MachinesSites returns the sites of `gateway add`, with the paths of their machines. It leaves out
// the machine with the ID except.
func MachinesSites(ctx context.Context, call func(context.Context, string, any, any) error, except string) (all []Site, _ error) {
	var machines []setupMachine
	if err := setupLsMethod.Query(ctx, call, &machines); err != nil {
		return nil, err
	}
	for _, machine := range machines {
		if machine.Removed || machine.ID == except {
			continue
		}
		var setup setupFiles
		if err := setupNamesMethod.Call(ctx, call, machine, &setup); err != nil {
			return nil, err
		}
		isAdditions := func(name string) bool { return strings.HasSuffix(name, additionsFile) }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(setup.Files)), isAdditions) {
			continue // the colony logs a warning when the contents are read
		}
		if err := setupGetMethod.Call(ctx, call, machine, &setup); err != nil {
			return nil, err
		}
		for name, text := range setup.Files {
			var added []struct {
				Site           // an addition has the same fields for its directories
				Names []string `json:"site"`
			}
			if !isAdditions(name) || json.Unmarshal(text, &added) != nil {
				continue
			}
			for _, one := range added {
				one.Name = strings.Join(one.Names, ",")
				all = append(all, one.Site)
			}
		}
	}
	return all, nil
}
