// Package recovery does the work of the commands that check data and bring it back: backup, fsck,
// losses and trash.
//
// Invariant: a result that is incomplete, or could not be checked, is never reported as whole.
package recovery

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/storage/bucket"
)

// BackupName tells backups apart over the lives of a colony.
func BackupName(incarnation, number uint32) string { return fmt.Sprintf("%d.%d", incarnation, number) }

// WarnPassedOver names the newest of the backups that a restore cannot use.
func WarnPassedOver(newer []api.BackupFound) {
	if len(newer) > 0 {
		command.PrintText(os.Stderr, "Warning: ", fmt.Sprintf("the newer backup of %s is incomplete or damaged here, so an older one is used. "+
			"That may also lack files that nobody has changed. Other machines or buckets may hold the newer one whole; see `honeyant backup find`.", newer[0].Made.Format("2006-01-02 15:04:05 MST")))
	}
}

// Verified reports whether a backup was read whole.
func Verified(f api.BackupFound) bool { return f.Verified }

// ShowFound lists the backups that a search has found.
func ShowFound(found []api.BackupFound) {
	if len(found) == 0 {
		fmt.Println("These stores contain no metadata backup.")
		return
	}
	rows := make([][]string, 0, len(found))
	for _, f := range found {
		state := "read and good"
		switch {
		case f.Missing > 0:
			state = fmt.Sprintf("%d of %d parts missing", f.Missing, f.Parts)
		case !f.Verified:
			state = f.Fault
		case f.Kept:
			state += ", kept"
		}
		if f.Incomplete {
			state += ", incomplete"
		}
		if !f.Redated.IsZero() {
			state += ", " + redatedMark(f.Redated)
		}
		rows = append(rows, []string{BackupName(f.Incarnation, f.Number), cmp.Or(f.At, f.Made).Format(time.RFC3339), strconv.FormatUint(f.Inodes, 10),
			strconv.FormatUint(f.Chunks, 10), human.Size(f.Bytes), f.Cluster, state})
	}
	when := "made"
	if FromVersions(found) {
		when = "time"
	}
	command.PrintWideTable(os.Stdout, []string{"backup", when, "inodes", "chunks", "size", "cluster", "state"}, rows, "inodes", "chunks", "cluster")
}

// FromVersions reports whether a list comes from the versions of a bucket.
func FromVersions(found []api.BackupFound) bool { return len(found) > 0 && !found[0].At.IsZero() }

// OutageNotice returns a function that tells the person why a command waits, once a minute.
func OutageNotice() func(error) {
	var mu sync.Mutex
	var told time.Time
	return func(cause error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(told) < time.Minute {
			return
		}
		told = time.Now()
		if command.IsTerminal(os.Stderr) {
			fmt.Fprint(os.Stderr, "\r\x1b[K") // the progress
		}
		command.PrintText(os.Stderr, "Waiting: ", fmt.Sprintf("%s. The command goes on by itself, and gives up after %.0f minutes without an answer.",
			honeyant.Plain(cause), bucket.OutageDeadline.Minutes()))
	}
}

func redatedMark(stored time.Time) string { return "redated " + stored.Local().Format(time.RFC3339) }

// ExplainRedated follows a list that has a redated point.
func ExplainRedated() {
	command.PrintText(os.Stderr, "Note: ", "the server gives a redated point a later date than its own, as after a move. "+
		"With --from, it also needs --trust-until; see `honeyant help object-lock#later-dates`.")
}
