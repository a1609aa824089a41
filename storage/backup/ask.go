package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// Jobs that move data keep the old chunks until a newer backup no longer needs them. So they ask
// for that backup early, and it takes only a bounded share of the time. Full stores must not wait
// forever for a backup that does not fit: after crampedTries failures the Maker gives way, but only
// once the list has an alarm that says so.

const (
	// Backups that jobs ask for are at least askGap apart, and take at most 1/askShare of the time.
	// For an urgent one, the pause is divided by hurry.
	askGap   = 2 * time.Minute
	askShare = 20
	hurry    = 10

	// TightRoom is what a store must have free for a backup that is to free space. It holds a small
	// full one.
	TightRoom = 512 << 10
	// crampedTries is how many backups fail for lack of room before the Maker gives way.
	crampedTries = 3
)

// asking is what a Maker knows of the backups that jobs wait for.
type asking struct {
	after  uint32 // a backup with a higher number is wanted; 0: none is
	urgent bool

	ended   time.Time // the last attempt
	took    time.Duration
	failed  int // attempts in a row
	cramped int // how many of the last failed for lack of room
	gaveWay bool
}

func (a *asking) due() bool {
	rest := max(askGap, (askShare-1)*a.took)
	if a.urgent && a.failed < crampedTries {
		rest /= hurry
	}
	return a.after != 0 && time.Since(a.ended) >= rest
}

// Ask requests a backup with a number above after, sooner than the next hourly one. It reports
// whether that is due, so that the caller can wake the Job. Ask again until the backup is listed.
func (m *Maker) Ask(after uint32, urgent bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if after < m.newest {
		return false
	}
	m.ask.after = max(m.ask.after, after)
	m.ask.urgent = urgent
	return m.ask.due()
}

// GaveWay reports whether the stores have no room for the backup that was asked for. Nothing may
// wait for it then, because that would keep them full. The list's Alarm says so.
func (m *Maker) GaveWay() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ask.gaveWay
}

// asked reports whether a job waits for a backup, and whether that is due.
func (m *Maker) asked() (waits, due bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ask.after != 0, m.ask.due()
}

// answer records how an attempt has ended. made is nil unless the new backup is in the list.
func (w *writer) answer(life context.Context, made *Kept, err error) {
	m := w.m
	m.mu.Lock()
	a := &m.ask
	was := *a
	*a = asking{after: a.after, urgent: a.urgent}
	if w.asked {
		a.ended = time.Now()
		a.took = time.Since(w.began)
	}
	if made != nil {
		m.newest = made.Number
		if a.after < made.Number {
			a.after = 0
		}
	} else if err != nil && w.asked {
		a.failed = was.failed + 1
		if w.lacksRoom() {
			a.cramped = was.cramped + 1
			a.gaveWay = was.gaveWay
		}
	}
	giveWay := a.cramped >= crampedTries && !a.gaveWay
	m.mu.Unlock()
	if giveWay && m.giveWay(life) == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.ask.gaveWay = true
	}
}

// lacksRoom reports whether enough machines are up for a backup, but too few have room for a full
// one.
func (w *writer) lacksRoom() bool {
	var up, roomy []honeyant.NodeID
	for _, s := range w.colony.Stores {
		if s.IsBucket() || s.Far || !s.Takes() || !w.colony.StoreUp(s.ID) {
			continue
		}
		if !slices.Contains(up, s.Node) {
			up = append(up, s.Node)
		}
		if s.Available >= w.full+TightRoom && !slices.Contains(roomy, s.Node) {
			roomy = append(roomy, s.Node)
		}
	}
	return len(up) >= w.least && len(roomy) < w.least
}

// giveWay saves the alarm that chunks which the newest backup needs will be deleted.
func (m *Maker) giveWay(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, discardDeadline)
	defer cancel()
	list, err := Summary(ctx, m.o.Meta)
	if err != nil {
		return err
	}
	list.Alarm = noRoom
	m.o.Log.Error("no backup of the metadata was made", "why", list.Alarm)
	return list.save(ctx, m.o.Meta)
}

const noRoom = "The stores have no room for a backup. To make some, they delete old copies of data that the colony has moved. " +
	"All files are safe, but a restore of the last backup may lack some."

// fitsTight fails if a full backup would fill the stores before it ends.
func (w *writer) fitsTight() error {
	if w.room > TightRoom || w.links > 0 {
		return nil
	}
	for _, id := range w.stores {
		if s, _ := w.colony.Store(id); s.IsBucket() || s.Available >= w.full {
			return nil
		}
	}
	return honeyant.E("backup.begin", honeyant.NoSpace, "", fmt.Errorf("no store has room for %d bytes", w.full))
}
