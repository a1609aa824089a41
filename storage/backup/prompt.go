package backup

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A bucket that holds copies of files is only as useful as its newest backup. So a job may hurry
// the next backup after each change. Hurried backups take a bounded share of the time, and do not
// push the hourly ones out of the list.

const (
	// Hurried backups take at most 1/promptShare of the time, but pause for at most promptRest.
	promptShare = 5
	promptRest  = 5 * time.Minute
	// The first backup in each of the last keptPeriods periods of Options.Every stays.
	keptPeriods = keptNewest + 1
)

// prompting is the state of the hurried backups.
type prompting struct {
	on      bool // Hurry was called
	running bool
	rested  time.Time
	changes map[uint32]uint64 // Options.Changes before each backup or point of this Maker
}

// Hurry makes the next backup due, unless one is running or has just taken its share of the time.
// It reports whether it did, so that the caller can wake the Job.
func (m *Maker) Hurry() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.prompt.on = true
	if m.prompt.running || time.Now().Before(m.prompt.rested) {
		return false
	}
	m.next = time.Now()
	return true
}

func (m *Maker) hurried() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.prompt.on
}

// running notes that a backup is being made until ended is called.
func (m *Maker) running() (ended func()) {
	began := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.prompt.running = true
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.prompt.running = false
		m.prompt.rested = time.Now().Add(min(promptRest, (promptShare-1)*time.Since(began)))
	}
}

// hourly returns the backups that stand for the hourly ones, so that those of the last minutes do
// not push them out. all is newest first.
func (m *Maker) hourly(all []Kept) (numbers []uint32) {
	if !m.hurried() {
		return nil
	}
	period := func(i int) time.Time { return all[i].Made.Truncate(m.o.Every) }
	for i := 0; i < len(all) && len(numbers) < keptPeriods; i++ {
		if i == len(all)-1 || !period(i).Equal(period(i+1)) {
			numbers = append(numbers, all[i].Number)
		}
	}
	return numbers
}

// noteChanges is called for the backup list.Last, before it copies the state.
func (m *Maker) noteChanges(list *List) {
	if m.o.Changes == nil {
		return
	}
	listed := list.entries()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.prompt.changes, func(number uint32, _ uint64) bool {
		return !slices.ContainsFunc(listed, func(k *Kept) bool { return k.Number == number })
	})
	m.prompt.changes[list.Last] = m.o.Changes()
}

// ChangesIn returns up to which value of Options.Changes a listed backup or point has all changes.
// That is not known of an earlier leader's, or of nil.
func (m *Maker) ChangesIn(k *Kept) (changes uint64, known bool) {
	if k == nil {
		return 0, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	changes, known = m.prompt.changes[k.Number]
	return changes, known
}

// Recheck makes all backups and points with a number above after check each chunk that they build
// on, and replace what a store has lost.
func (m *Maker) Recheck(ctx context.Context) (after uint32, _ error) {
	if err := m.writing.Take(ctx); err != nil {
		return 0, err
	}
	defer m.writing.Give()
	for _, t := range m.tracks {
		t.checked = time.Time{}
		t.renew = time.Time{}
	}
	list, err := Summary(ctx, m.o.Meta)
	if err != nil {
		return 0, err
	}
	return list.Last, nil
}

// Every returns the time between two backups that nothing has hurried.
func (m *Maker) Every() time.Duration { return m.o.Every }
