package spec

import (
	"encoding/json"
	"testing"
	"time"
)

func TestTheNotesOfOlderReleasesTellTheirCause(t *testing.T) {
	noon := time.Date(2026, 12, 1, 12, 30, 0, 0, time.UTC)
	for note, want := range map[string]ReleaseCause{
		"2 files changed and environment":        {Kind: DeployRelease},
		"environment":                            {Kind: VariablesRelease},
		"back to 3":                              {Kind: RollbackRelease, BackTo: 3},
		"back to 3, with the data from before 4": {Kind: RollbackRelease, BackTo: 3, DataBefore: 4},

		"back to an earlier release, with the data of 2026-12-01 12:30 UTC": {Kind: RollbackRelease, DataOf: noon},
	} {
		var read, written ReleaseRecord
		if err := json.Unmarshal([]byte(`{"note":"`+note+`"}`), &read); err != nil || read.Cause != want {
			t.Errorf("%q is read as %+v: %v", note, read.Cause, err)
		}
		if written.SetCause(want); want.Kind != DeployRelease && written.Note != note {
			t.Errorf("%+v is written as %q, which the previous release misreads", want, written.Note)
		}
	}
}
