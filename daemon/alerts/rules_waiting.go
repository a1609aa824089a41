package alerts

import (
	"fmt"
	"time"

	"github.com/honeyant/honeyant/internal/parse"
)

// WaitingFile is a file whose sync log cannot be replayed now.
type WaitingFile struct {
	Path, Reason string
	Full         bool // it lacks room, and no store
}

// namedWaiting is how many of them the finding names.
const namedWaiting = 5

func (v *view) waitingFiles() {
	if len(v.Waiting) == 0 {
		return
	}
	var names []string
	for _, w := range v.Waiting[:min(len(v.Waiting), namedWaiting)] {
		names = append(names, parse.Clean(w.Path))
	}
	if more := len(v.Waiting) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more (honeyant fsck lists them)", more))
	}
	first, n := v.Waiting[0], uint64(len(v.Waiting))
	f := Finding{Key: "files/waiting", Level: Critical, Effect: Unreadable, Hold: 10 * time.Second, Repeat: day, Over: "No file waits for its newest writes any more.",
		Title: fmt.Sprintf("%s %s newest writes.", and(names), plural(n, "waits for its", "wait for their")),
		Cause: fmt.Sprintf("The sync log of %s cannot be replayed: %s. Snapshots and far copies wait too.", names[0], parse.Clean(first.Reason)),
		Do:    "Bring those stores back."}
	if first.Full {
		f.Do = "Delete other files, or add a store."
	}
	f.Do += " To use a file without its last second of writes: honeyant fsck --give-up PATH"
	v.add(f)
}
