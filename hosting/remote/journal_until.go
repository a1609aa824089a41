//go:build linux && !desk

// This file reads the last entries before a time. journalctl must go backwards for that: forwards,
// it counts --lines from the journal's end.

package remote

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

func untilArguments(until time.Time) []string {
	if until.IsZero() {
		return nil
	}
	return []string{"--reverse", fmt.Sprintf("--until=@%d.%06d", until.Unix(), until.Nanosecond()/1000)}
}

// copyReversed is copyEntries for a journal that is read backwards. Older entries give way.
func copyReversed(to io.Writer, journal io.Reader, wanted func(*entry) bool) error {
	var entries []entry
	size := 0
	err := copyEntries(io.Discard, journal, func(e *entry) bool {
		if size <= tailBytes && wanted(e) {
			entries, size = append(entries, *e), size+len(e.Text)
		}
		return false
	})
	out := bufio.NewWriterSize(to, frameBytes)
	for _, e := range slices.Backward(entries) {
		_ = json.NewEncoder(out).Encode(e) // Flush repeats the error
	}
	return errors.Join(out.Flush(), err)
}
