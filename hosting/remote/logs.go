// This file merges a service's logs from all machines. No line is shown twice, and no machine
// delays the others for longer than tailDeadline.

package remote

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// MostLines bounds a tail.
	MostLines = 10000
	// tailBytes bounds its text. Older lines give way.
	tailBytes = 16 << 20
	// tailDeadline bounds a machine's answer.
	tailDeadline = 20 * time.Second
	// listPace is how soon Follow learns of a new machine, or of a new consent.
	listPace = 10 * time.Second
)

// Line is a line of a log. Its text has no control characters.
type Line struct {
	Time    time.Time `json:"time"`
	Machine string    `json:"machine"`
	Text    string    `json:"text"`
}

// entry is a message of a journal, which may have several lines.
type entry struct {
	Cursor string    `json:"cursor"`
	Time   time.Time `json:"time"`
	Text   string    `json:"text"`
}

// Log is the end of a Target's log.
type Log struct {
	Lines   []Line  // the oldest first
	Missing []error // one for each machine whose lines may be missing; it names that

	isCut   bool // earlier lines may have been left out
	cursors map[honeyant.NodeID]string
	failed  map[honeyant.NodeID]bool
}

// Tail returns the last lines of all machines. since may be zero.
func (c *Client) Tail(ctx context.Context, t Target, lines int, since time.Time) (*Log, error) {
	return c.TailUntil(ctx, t, lines, since, time.Time{})
}

// TailUntil is Tail as it would have been at a time, unless that is zero.
func (c *Client) TailUntil(ctx context.Context, t Target, lines int, since, until time.Time) (*Log, error) {
	all, err := c.writers(ctx, t)
	if err != nil {
		return nil, err
	}
	q := logQuery{Target: t, Until: until, Lines: max(lines, 1)} // one line, for a cursor
	if !since.IsZero() {
		q.Within = max(time.Since(since), 1)
	}
	log := &Log{cursors: map[honeyant.NodeID]string{}, failed: map[honeyant.NodeID]bool{}}
	tails, cursors, failures := make([]tail, len(all)), make([]string, len(all)), make([]error, len(all))
	var asked sync.WaitGroup
	for i, m := range all {
		tails[i].most = lines
		asked.Go(func() { cursors[i], failures[i] = c.tailOf(ctx, m, q, &tails[i]) })
	}
	asked.Wait()
	var mixed []Line
	for i, m := range all {
		mixed = append(mixed, tails[i].lines...)
		log.cursors[m.id] = cursors[i]
		if failures[i] != nil {
			log.failed[m.id] = true
			log.Missing = append(log.Missing, m.blame(failures[i]))
		}
	}
	slices.SortStableFunc(mixed, func(a, b Line) int { return a.Time.Compare(b.Time) })
	merged := tail{most: lines}
	for _, line := range mixed {
		merged.add(line)
	}
	log.Lines = merged.lines
	log.isCut = len(log.Lines) >= lines
	return log, ctx.Err()
}

// writers returns the machines that may have lines of a Target, and show them.
func (c *Client) writers(ctx context.Context, t Target) ([]machine, error) {
	var a spec.App
	var err error
	if t.App == "" {
		_, err = defineService(ctx, c.Colony, t.Path)
	} else {
		a, err = spec.LoadApp(ctx, c.Colony, t.App)
	}
	if err != nil {
		return nil, err
	}
	all, err := c.machines(ctx)
	return slices.DeleteFunc(all, func(m machine) bool { return !m.Services && (!m.Sites || a.UID == 0) }), err
}

func (c *Client) tailOf(ctx context.Context, m machine, q logQuery, into *tail) (cursor string, _ error) {
	if !m.up {
		return "", errors.New("it does not answer")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, tailDeadline, errors.New("it does not answer in time"))
	defer cancel()
	l, err := c.open(ctx, m.id, request{Logs: &q})
	if err != nil {
		return "", err
	}
	ignoresUntil := false
	err = m.readLines(l, &cursor, func(line Line) {
		if q.isLate(line.Time) {
			ignoresUntil = true
			return
		}
		into.add(line)
	})
	if err == nil && ignoresUntil {
		err = errors.New("its Honeyant is too old for --until; run: honeyant upgrade")
	}
	return cursor, err
}

func (q *logQuery) isLate(t time.Time) bool { return !q.Until.IsZero() && t.After(q.Until) }

// readLines closes the link. It keeps the cursor at the last entry.
func (m machine) readLines(l *link, cursor *string, each func(Line)) error {
	defer l.close()
	out, in := io.Pipe()
	defer out.Close()
	go func() {
		_, err := l.copyOutput(in, nil)
		in.CloseWithError(err)
	}()
	entries := bufio.NewScanner(out)
	entries.Buffer(nil, window*frameBytes)
	for entries.Scan() {
		var e entry
		if json.Unmarshal(entries.Bytes(), &e) != nil { // the link broke within it
			continue
		}
		*cursor = e.Cursor
		for text := range strings.SplitSeq(e.Text, "\n") {
			each(Line{e.Time, m.name, text})
		}
	}
	return entries.Err()
}

// tail keeps the last lines.
type tail struct {
	most, bytes int
	lines       []Line
}

func (t *tail) add(line Line) {
	t.lines = append(t.lines, line)
	t.bytes += len(line.Text)
	for len(t.lines) > max(t.most, 0) || t.bytes > tailBytes {
		t.bytes -= len(t.lines[0].Text)
		t.lines[0] = Line{}
		t.lines = t.lines[1:]
	}
}

// Follower gets what follows a Log, one call at a time.
type Follower struct {
	Line func(Line)
	Lost func(error) // names the machine
	Back func(machine string)
}

// Follow passes on new lines as they arrive, until ctx ends. A machine that returns adds what it
// has written meanwhile.
func (c *Client) Follow(ctx context.Context, t Target, after *Log, to Follower) {
	f := &following{Client: c, to: to}
	var followers sync.WaitGroup
	defer followers.Wait()
	followed := map[honeyant.NodeID]bool{}
	for ctx.Err() == nil {
		all, _ := c.writers(ctx, t) // the next round asks again
		for _, m := range all {
			if followed[m.id] {
				continue
			}
			followed[m.id] = true
			q := logQuery{Target: t, Lines: max(len(after.Lines), catchUp), Cursor: after.cursors[m.id], Follow: true}
			followers.Go(func() { f.follow(ctx, m, q, after.failed[m.id]) })
		}
		_ = wait.For(ctx, listPace) // the loop ends with ctx
	}
}

// catchUp is how many lines Follow takes at least from a machine of which it has seen none.
const catchUp = 100

type following struct {
	*Client
	to Follower
	mu sync.Mutex
}

func (f *following) tell(call func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	call()
}

// follow tells of each loss once. A link counts only if it lasts, or brings a line.
func (f *following) follow(ctx context.Context, m machine, q logQuery, lost bool) {
	back := func() {
		if lost {
			f.to.Back(m.name)
		}
		lost = false
	}
	for {
		l, err := f.open(ctx, m.id, request{Logs: &q})
		if err == nil {
			lasts := time.AfterFunc(pingPace, func() { f.tell(back) })
			err = m.readLines(l, &q.Cursor, func(line Line) {
				f.tell(back)
				f.tell(func() { f.to.Line(line) })
			})
			lasts.Stop()
		}
		f.tell(func() {
			if !lost && err != nil && ctx.Err() == nil {
				f.to.Lost(m.blame(err))
				lost = true
			}
		})
		if wait.For(ctx, retryPace) != nil {
			return
		}
	}
}
