package snapshot

import (
	"encoding/json"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/record"
)

// Records and schedules are stored as JSON, which would change a path that is not UTF-8.

func (s Snapshot) escaped() Snapshot {
	s.Path = parse.EscapePath(s.Path)
	s.From = parse.EscapePath(s.From)
	return s
}

func (s *Snapshot) unescape() {
	s.Path = parse.UnescapePath(s.Path)
	s.From = parse.UnescapePath(s.From)
}

// withPaths returns a copy of the schedules with converted paths. It is never nil.
func withPaths(list []Schedule, convert func(string) string) []Schedule {
	converted := make([]Schedule, len(list))
	for n, s := range list {
		s.Path = convert(s.Path)
		converted[n] = s
	}
	return converted
}

// maxRecordedPaths leaves room in a record for the settings and all other fields.
const maxRecordedPaths = honeyant.MaxXattr - maxSettingBytes - 4<<10

// checkRecordable refuses a path that a snapshot's record cannot hold so many times.
func checkRecordable(path string, times int) error {
	text, _ := json.Marshal(parse.EscapePath(path)) // a string cannot fail
	if times*len(text) > maxRecordedPaths || len(split(path)) > record.MaxSteps {
		return honeyant.E("", honeyant.Invalid, "", errors.New("the path is too long for a snapshot; name a directory above it"))
	}
	return nil
}
