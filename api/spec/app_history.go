// Deploys, rollbacks and changes of variables all make releases. The note of a release tells them
// apart, also in the records of older programs.
//
// Invariant: the beginnings of those notes never change.

package spec

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// EnvironmentNote is that of a release which changes only variables.
	EnvironmentNote = "environment"
	// BackNote begins that of a rollback. The number of the release follows, if that is known.
	BackNote = "back to "

	// One of these ends the note of a rollback of data, with a release or with a time.
	DataBeforeNote = ", with the data from before "
	DataOfNote     = ", with the data of "
	// NoteTime is the layout of that time, which is in UTC.
	NoteTime = "2006-01-02 15:04 MST"
)

// BackTo returns the release to which a rollback has led, or 0 if its number is not known.
func (r *ReleaseRecord) BackTo() (number int, isRollback bool) {
	_, _ = fmt.Sscanf(r.Note, BackNote+"%d", &number) // then it stays 0
	return number, strings.HasPrefix(r.Note, BackNote)
}

// dataOrigin returns the release before which a rollback has taken the data, or else their time.
// Both are zero if the note does not say.
func (r *ReleaseRecord) dataOrigin() (before int, at time.Time) {
	_, number, _ := strings.Cut(r.Note, DataBeforeNote)
	_, clock, _ := strings.Cut(r.Note, DataOfNote)
	before, _ = strconv.Atoi(number)
	at, _ = time.Parse(NoteTime, clock)
	return before, at
}

// IsDeploy is false for a rollback, and for a release that changes only variables.
func (r *ReleaseRecord) IsDeploy() bool {
	_, isRollback := r.BackTo()
	return !isRollback && r.Note != EnvironmentNote
}
