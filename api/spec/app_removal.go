// This file describes a purge that cannot continue, with the same advice for the commands, status
// and the alerts.

package spec

import "fmt"

// RemoveKind names the procedure of `app rm`.
const RemoveKind = "remove"

// StuckPurge is one that the colony cannot finish for now.
type StuckPurge struct {
	ID       string // of its procedure
	App, Why string
}

// StuckPurgeAdvice says what the colony does about such a purge, and what a person can do.
func StuckPurgeAdvice(app string) string {
	return fmt.Sprintf("The colony keeps trying to remove %s for good. To give up, and keep what is left: honeyant app rm %[1]s", app)
}
