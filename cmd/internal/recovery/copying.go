// This file shows the progress and summary of `honeyant cp`, and of copies out of a recovery point.
// Only the summary goes to standard output.

package recovery

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/filesystem/transfer"
	"github.com/honeyant/honeyant/internal/human"
)

// CopyFaults prints each path that was not copied.
func CopyFaults(r *transfer.Report) {
	for _, e := range r.Errors {
		fmt.Fprintln(os.Stderr, "honeyant:", faultText(e))
	}
	if more := r.Failed - int64(len(r.Errors)); more > 0 {
		fmt.Fprintf(os.Stderr, "honeyant: and %d more\n", more)
	}
}

// CopySummary prints what was done. asked is the compression that the person has chosen.
func CopySummary(r *transfer.Report, asked transfer.Compression) {
	CopyNotes(r.Notes)
	if r.Files+r.Directories+r.Specials+r.Links+r.Unchanged == 0 {
		return
	}
	verb := "copied"
	if r.DryRun {
		verb = "would be copied"
	}
	fmt.Printf("%d files (%s), %d directories, %d links and special files %s", r.Files, human.Size(r.Bytes), r.Directories, r.Links+r.Specials, verb)
	if r.Unchanged > 0 {
		fmt.Printf("; %d (%s) were there already", r.Unchanged, human.Size(r.Present))
	}
	if r.Resumed > 0 {
		fmt.Printf("; %s were left by an earlier run", human.Size(r.Resumed))
	}
	fmt.Println()
	if r.DryRun {
		return
	}
	checked := "not read back"
	if r.Verified {
		checked = "read back and compared"
	}
	fmt.Printf("%s in %s, %.1f MB/s, %s\n", human.Size(r.Moved), human.Duration(console.Seconds(r.Seconds)), r.MBps, checked)
	if r.Way == "local" && asked == "auto" {
		return
	}
	fmt.Println(r.Compression)
}

// CopyNotes prints what could not be preserved.
func CopyNotes(notes []transfer.Note) {
	for _, n := range notes {
		fmt.Fprintf(os.Stderr, "note: %s: %s", command.Clean(n.First), command.Clean(n.Text))
		if n.Count > 1 {
			fmt.Fprintf(os.Stderr, " (and %d more)", n.Count-1)
		}
		fmt.Fprintln(os.Stderr)
	}
}

func faultText(e transfer.Fault) string {
	if strings.Contains(e.Text, e.Path) {
		return e.Text
	}
	return e.Path + ": " + e.Text
}

// Progress is a moving line on a terminal, and now and then a line elsewhere.
const (
	movingLine = 200 * time.Millisecond
	plainLine  = 10 * time.Second
	// recent is how far back the speed is measured that the ETA rests on.
	recent = 10 * time.Second
)

// WatchCopy shows progress until stop is called, which waits.
func WatchCopy(c *transfer.Copier, w *os.File) (stop func()) {
	terminal, every := command.IsTerminal(w), plainLine
	if terminal {
		every = movingLine
	}
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(every)
		defer tick.Stop()
		var pace pace
		for {
			select {
			case now := <-tick.C:
				printProgress(w, terminal, c.Progress(), pace.add(c.Progress(), now))
			case <-end:
				if terminal {
					fmt.Fprint(w, "\r\x1b[K")
				}
				return
			}
		}
	}()
	return func() {
		close(end)
		<-ended
	}
}

// pace is the speed of the last while.
type pace struct{ marks []paceMark }

type paceMark struct {
	at   time.Time
	work float64
	byte int64
}

// fileWork is what a file costs besides its bytes, in bytes.
const fileWork = 64 << 10

// estimate is the speed in bytes a second and the time left, negative if unknown.
type estimate struct {
	speed float64
	left  time.Duration
}

func (p *pace) add(s transfer.Progress, now time.Time) estimate {
	work := float64(s.Bytes) + fileWork*float64(s.Files)
	total := float64(s.BytesTotal) + fileWork*float64(s.FilesTotal)
	p.marks = append(p.marks, paceMark{now, work, s.Moved})
	for len(p.marks) > 2 && now.Sub(p.marks[0].at) > recent {
		p.marks = p.marks[1:]
	}
	first := p.marks[0]
	took := now.Sub(first.at).Seconds()
	e := estimate{left: -1}
	if took > 0 {
		e.speed = float64(s.Moved-first.byte) / took
		if work > first.work {
			e.left = console.Seconds((total - work) / ((work - first.work) / took))
		}
	}
	return e
}

func printProgress(w io.Writer, terminal bool, s transfer.Progress, e estimate) {
	line := fmt.Sprintf("looking: %d names, %s", s.FilesTotal, human.Size(s.BytesTotal))
	if s.Phase == "copying" {
		percent := 100.0
		if s.BytesTotal > 0 {
			percent = 100 * float64(s.Bytes) / float64(s.BytesTotal)
		}
		left := "?"
		if e.left >= 0 {
			left = human.Duration(e.left.Round(time.Second))
		}
		line = fmt.Sprintf("%3.0f %%  %s of %s  %d of %d names  %.1f MB/s  %s left", percent, human.Size(s.Bytes), human.Size(s.BytesTotal), s.Files, s.FilesTotal, e.speed/1e6, left)
	}
	if terminal {
		fmt.Fprintf(w, "\r%s\x1b[K", line)
		return
	}
	fmt.Fprintln(w, line)
}

// CopyLeftOut names a file at once, between the lines of the progress.
func CopyLeftOut(f transfer.Fault) {
	if command.IsTerminal(os.Stderr) {
		fmt.Fprint(os.Stderr, "\r\x1b[K") // the progress
	}
	fmt.Fprintln(os.Stderr, "left out:", command.Clean(f.Path+": "+f.Text))
}
