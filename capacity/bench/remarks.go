//go:build linux && !desk

package bench

import (
	"fmt"
	"strings"
)

// Remarks returns the notes of all results, each once, and the break-even of compression.
func (r *Run) Remarks() []string {
	var notes, codecs []string
	about := map[string][]string{}
	for i := range r.Results {
		one := &r.Results[i]
		for _, note := range one.Notes {
			if about[note] == nil {
				notes = append(notes, note)
			}
			about[note] = append(about[note], one.Key())
		}
		// Compressing and sending overlap, so a codec gains on every link that is slower than it
		// is.
		if codec, ok := strings.CutSuffix(one.Name, ".text"); ok && one.Group == "codec" {
			codecs = append(codecs, fmt.Sprintf("%.0f MB/s (%s)", one.Median, strings.TrimPrefix(codec, "codec.")))
		}
	}
	for i, note := range notes {
		notes[i] = strings.Join(about[note], ", ") + ": " + note
	}
	if len(codecs) > 0 {
		notes = append(notes, "break-even of compression: on one processor, compressing text pays on links slower than "+strings.Join(codecs, ", "))
	}
	return notes
}
