// This file finds the cause of a crash in a log that may already end with the next start. Lines
// keep their order, and only repeats and the colony's own lines are left out.

package remote

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var (
	// Compose says that of a container, and the runner of its command.
	exitLine = lazyregexp.New(`exited with code (\d+)`)
	// Those of a success, and of the signals with which a service is stopped.
	harmlessCodes = []string{"0", "130", "137", "143"}
	// See spec.StartLine.
	startLine = lazyregexp.New(`: (starting|migrating to) release \d+$`)
	// FPM says these at each start and stop of a pool.
	poolLine = lazyregexp.New(`^(\[NOTICE\]|\[[^]]+\] NOTICE:) (fpm is running|ready to handle|systemd monitor|Terminating|Finishing|exiting, bye)`)
)

// LastWords returns the lines that end with the last crash, or else the last ones.
func (l *Log) LastWords(most int) []Line {
	end := len(l.Lines)
	for i, line := range l.Lines {
		exit := exitLine.FindStringSubmatch(line.Text)
		if exit != nil && !slices.Contains(harmlessCodes, exit[1]) {
			end = i + 1
		}
	}
	return l.Lines[max(0, end-most):end]
}

// isColonys reports whether the runner or FPM has written a line, and not the application.
func (l Line) isColonys(app string) bool {
	said, found := strings.CutPrefix(l.Text, "honeyant: ")
	dir, _, _ := strings.Cut(said, ": ")
	return found && strings.HasSuffix(dir, spec.AppDir(app)) || poolLine.MatchString(l.Text)
}

func (l Line) says(app, text string) bool {
	return l.isColonys(app) && strings.HasSuffix(l.Text, ": "+text)
}

// WordsOf returns the LastWords of one release's programs, without the colony's own lines.
// began is when the change to that release began.
func (l *Log) WordsOf(r *spec.ReleaseRecord, began time.Time, most int) []Line {
	var own Log
	starts := func(line Line) bool { return line.says(r.App, spec.StartLine(r.Named())) }
	// A traceback for each probe can push the start out of the lines that were read.
	missesTheBeginning := l.isCut && len(l.Lines) > 0 && l.Lines[0].Time.After(began)
	beganEarlier := missesTheBeginning && !slices.ContainsFunc(l.Lines, starts)
	runs := map[string]bool{} // by machine
	for _, line := range l.Lines {
		if line.isColonys(r.App) && startLine.MatchString(line.Text) {
			runs[line.Machine] = starts(line)
		}
		running, known := runs[line.Machine]
		if running || !known && beganEarlier {
			own.Lines = append(own.Lines, line)
		}
	}
	if r.Spec.Kind == spec.PHPApp { // its pools name no release, so the caller chooses the time
		own.Lines = slices.Clone(l.Lines)
	}
	words := slices.DeleteFunc(own.LastWords(len(own.Lines)), func(line Line) bool { return line.isColonys(r.App) })
	words = withoutRepeats(words, most)
	return words[max(0, len(words)-most):]
}

// withoutRepeats keeps one copy of the lines that each start or each probe has written anew.
func withoutRepeats(lines []Line, longest int) (kept []Line) {
	same := func(a, b Line) bool { return a.Text == b.Text }
	for _, line := range lines {
		kept = append(kept, line)
		for size := 1; size <= longest && 2*size <= len(kept); size++ {
			rest := len(kept) - size
			if slices.EqualFunc(kept[rest-size:rest], kept[rest:], same) {
				kept = kept[:rest]
				break
			}
		}
	}
	return kept
}

// FollowMigration passes on what a migration prints, until that or ctx has ended.
func (c *Client) FollowMigration(ctx context.Context, r spec.Release, each func(Line)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var machine string
	take := func(line Line) {
		switch {
		case line.says(r.App, spec.StartLine(r)):
			machine = line.Machine
		case line.says(r.App, spec.MigrationEndLine(r)):
			machine = ""
			cancel()
		case line.Machine == machine && !line.isColonys(r.App):
			each(line)
		}
	}
	c.Follow(ctx, Target{App: r.App}, &Log{}, Follower{Line: take, Lost: func(error) {}, Back: func(string) {}})
}
