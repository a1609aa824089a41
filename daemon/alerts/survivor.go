package alerts

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// silentLooks is how many looks in a row must find no leader. Counting looks instead of time keeps
// a machine quiet that was paused itself.
const silentLooks = 3

// Survivor reports an outage, during which no leader runs a Watcher. Every node runs one.
type Survivor struct {
	Name  string           // of this machine
	Meta  meta.Doer        // this node's own copy of the metadata
	Heard func() time.Time // when a leader answered last
	// Look describes the outage, and reports whether this is the survivor that should send it.
	Look func(context.Context) (s *Snapshot, sends bool)
	File string // lists the ways that were told, so that a restart repeats nothing
	Log  *slog.Logger

	told  []string
	posts map[string]*Post
}

// Run sends one message when an outage begins, and one when it is over.
func (s *Survivor) Run(ctx context.Context) {
	text, _ := os.ReadFile(s.File) // without it, a message may come twice
	s.told, s.posts = strings.Fields(string(text)), map[string]*Post{}
	var heard, since time.Time
	for silent := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-worker.After(lookEvery):
		}
		if now := s.Heard(); !now.Equal(heard) {
			if heard, silent = now, 0; len(s.told) > 0 {
				s.end(ctx, since)
			}
		} else if silent++; silent >= silentLooks {
			since = heard
			s.begin(ctx)
		}
	}
}

func (s *Survivor) begin(ctx context.Context) {
	ways, due := s.due(ctx, false)
	if len(due) == 0 {
		return
	}
	snap, sends := s.Look(ctx)
	if !sends {
		return
	}
	found := Judge(snap, &Settings{}, nil)
	f := found[len(found)-1] // the outage follows the unfit machines
	s.send(ctx, ways, due, Message{At: snap.Now, Event: Begins, Key: f.Key, Level: f.Level, Since: orNow(f.Since), Title: f.Title, Do: f.Do,
		Cause: f.Cause + " This is what " + s.Name + " sees. If it is cut off itself, the others may be working."})
}

func (s *Survivor) end(ctx context.Context, since time.Time) {
	ways, due := s.due(ctx, true)
	now := time.Now()
	s.send(ctx, ways, due, Message{At: now, Event: Over, Key: "outage", Level: Critical, Since: orNow(since), Until: now,
		Title: s.Name + " reaches a leader again."})
}

func orNow(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

// due lists the ways that were told of the outage, or those that were not. It leaves out those that
// rest after a failure.
func (s *Survivor) due(ctx context.Context, told bool) (ways Ways, due []string) {
	_, ways, err := readSettings(ctx, s.Meta)
	if err != nil { // this node has no metadata
		return ways, nil
	}
	return ways, slices.DeleteFunc(ways.names(), func(way string) bool {
		return slices.Contains(s.told, way) != told || s.posts[way] != nil && time.Now().Before(s.posts[way].Next)
	})
}

func (s *Survivor) send(ctx context.Context, ways Ways, due []string, m Message) {
	for _, way := range due {
		if s.posts[way] == nil {
			s.posts[way] = &Post{}
		}
		err := sendPart(ctx, way, ways.of(way), []Message{m})
		if s.posts[way].book(time.Now(), err); err != nil {
			s.Log.Warn("an alert could not be delivered", "way", way, "error", err)
			continue
		}
		if s.told = slices.DeleteFunc(s.told, func(other string) bool { return other == way }); m.Event == Begins {
			s.told = append(s.told, way)
		}
		if err := s.save(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.Log.Warn("cannot note that an alert was sent; a restart may repeat it", "error", err)
		}
	}
}

func (s *Survivor) save() error {
	if len(s.told) == 0 {
		return os.Remove(s.File)
	}
	return config.WriteFile(s.File, []byte(strings.Join(s.told, "\n")+"\n"), 0o600)
}
