// This file names a change after its application, if it touches nothing else.

package controller

import (
	"cmp"
	"encoding/json"

	"github.com/honeyant/honeyant/api/spec"
)

// subjectOf returns spec.Change.App and Release.
func subjectOf(steps []step) (app string, number int) {
	for _, s := range steps {
		var before, after struct{ Release spec.Release }
		_ = json.Unmarshal(s.Before, &before) // an absent definition names none
		_ = json.Unmarshal(s.After, &after)   // the same
		named := cmp.Or(after.Release.App, before.Release.App)
		if named == "" || app != "" && app != named {
			return "", 0
		}
		app = named
		if after.Release.Number != before.Release.Number {
			number = max(number, after.Release.Number)
		}
	}
	return app, number
}
