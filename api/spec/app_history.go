// This file tells deploys, rollbacks and changes of variables apart, which all make releases.

package spec

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ReleaseKind says what has made a release.
type ReleaseKind string

// A release without a kind is a deploy.
const (
	DeployRelease    ReleaseKind = "deploy"
	VariablesRelease ReleaseKind = "variables" // it changes nothing else
	RollbackRelease  ReleaseKind = "rollback"
)

// ReleaseCause is why a release exists.
type ReleaseCause struct {
	Kind ReleaseKind `json:"kind"`
	// BackTo is the release that a rollback has brought back, or 0 if that was no longer kept.
	BackTo int `json:"back_to,omitempty"`
	// A rollback of data takes them from before a release, or from a time.
	DataBefore int       `json:"data_before,omitempty"`
	DataOf     time.Time `json:"data_of,omitzero"`
}

// Below level 9, a record has its cause only in its note. So these words never change.
const (
	variablesNote  = "environment"
	backNote       = "back to "
	dataBeforeNote = ", with the data from before "
	dataOfNote     = ", with the data of "
	noteTime       = "2006-01-02 15:04 MST"
)

// SetCause makes a release a rollback or a change of variables, and says so in its note.
func (r *ReleaseRecord) SetCause(c ReleaseCause) {
	r.Cause = c
	switch {
	case c.Kind == VariablesRelease:
		r.Note = variablesNote
	case c.BackTo == 0:
		r.Note = backNote + "an earlier release"
	default:
		r.Note = fmt.Sprint(backNote, c.BackTo)
	}
	if c.DataBefore != 0 {
		r.Note += fmt.Sprint(dataBeforeNote, c.DataBefore)
	} else if !c.DataOf.IsZero() {
		r.Note += dataOfNote + c.DataOf.UTC().Format(noteTime)
	}
}

// UnmarshalJSON gives a record from below level 9 its cause. Nothing else reads a note.
func (r *ReleaseRecord) UnmarshalJSON(text []byte) error {
	type plain ReleaseRecord
	r.Cause = ReleaseCause{}
	if err := json.Unmarshal(text, (*plain)(r)); err != nil || r.Cause.Kind != "" {
		return err
	}
	switch {
	case r.Note == variablesNote:
		r.Cause.Kind = VariablesRelease
	case strings.HasPrefix(r.Note, backNote):
		_, number, _ := strings.Cut(r.Note, dataBeforeNote)
		_, clock, _ := strings.Cut(r.Note, dataOfNote)
		// What the note does not say stays zero.
		r.Cause.Kind = RollbackRelease
		_, _ = fmt.Sscanf(r.Note, backNote+"%d", &r.Cause.BackTo)
		r.Cause.DataBefore, _ = strconv.Atoi(number)
		r.Cause.DataOf, _ = time.Parse(noteTime, clock)
	default:
		r.Cause.Kind = DeployRelease
	}
	return nil
}

// IsRollback reports whether a release has brought an earlier one back.
func (r *ReleaseRecord) IsRollback() bool { return r.Cause.Kind == RollbackRelease }

// IsDeploy is false for a rollback, and for a release that changes only variables.
func (r *ReleaseRecord) IsDeploy() bool { return !r.IsRollback() && r.Cause.Kind != VariablesRelease }
