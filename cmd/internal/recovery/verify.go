// This file prints the result of a restore drill. The last lines and the exit code come from the
// same verdict.

package recovery

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
)

// ShowVerified prints the result of a drill.
func ShowVerified(w io.Writer, r *api.VerifyReport) {
	for i := range r.Sources {
		showSource(w, &r.Sources[i])
	}
	text, _ := VerifyVerdict(r)
	fmt.Fprintln(w, text)
}

func showSource(w io.Writer, s *api.VerifySource) {
	switch title := command.Clean(s.Title()); s.State {
	case api.VerifyOK:
		command.Printf(w, "From %s: would restore\n", title)
	case api.VerifyFailed:
		command.Printf(w, "From %s: FAILED: %s\n", title, command.Clean(s.Problem))
	default:
		command.Printf(w, "From %s: NOT CHECKED: %s\n", title, command.Clean(s.Problem))
	}
	if s.Backup != 0 {
		command.Printf(w, "  backup of %s, with %d files and directories\n", s.Made.Format("2006-01-02 15:04:05 MST"), s.Inodes)
		command.Printf(w, "  chunks found: %d; read: %d (%s)\n", s.ChunksFound, s.ChunksRead, human.Size(int64(s.BytesRead)))
	}
	if !s.PastMade.IsZero() {
		command.Printf(w, "  oldest whole recovery point: %s; chunks read that no file uses now: %d (%s)\n",
			s.PastMade.Format("2006-01-02 15:04:05 MST"), s.PastChunksRead, human.Size(int64(s.PastBytesRead)))
	}
	if s.PastDamaged > 0 {
		command.Printf(w, "  damaged recovery points: %d (honeyant backup keep)\n", s.PastDamaged)
	}
	for _, kind := range []struct {
		files uint64
		text  string
	}{
		{s.NotCovered, "files that would not come back, as no policy sends them there"},
		{s.Changed, "files changed or deleted since, whose old data is gone"},
		{s.Pending, "files that are not there yet"},
		{s.Unchecked, "files not checked"},
	} {
		if kind.files > 0 {
			command.Printf(w, "  %s: %d\n", kind.text, kind.files)
		}
	}
	if len(s.SilentStores) > 0 {
		command.Printf(w, "  stores not checked, as they do not answer: %s\n", strings.Join(s.SilentStores, ", "))
	}
	for _, f := range s.LostFiles {
		command.Printf(w, "  lost: %s (%s of %s)\n", command.Clean(f.Path), human.Size(int64(f.LostBytes)), human.Size(int64(f.SizeBytes)))
	}
	if more := s.Lost - uint64(len(s.LostFiles)); more > 0 {
		command.Printf(w, "  lost: %d more\n", more)
	}
}

// VerifyVerdict returns the last lines and the exit code.
func VerifyVerdict(r *api.VerifyReport) (text string, code int) {
	var found, read uint64
	for _, s := range r.Sources {
		found, read = found+s.ChunksFound, read+s.ChunksRead
	}
	switch {
	case r.State == api.VerifyFailed:
		return "The drill has failed. To replace missing copies from sound ones, run honeyant fsck.\n" +
			"When they are made, run honeyant backup now, and then this command again.", command.Failed
	case r.State != api.VerifyOK:
		return "No loss was found, but the drill is not complete.", command.Unreachable
	case read < found:
		return "The drill has passed. It read a sample of the data; --all reads the rest.", command.Done
	}
	return "The drill has passed.", command.Done
}
