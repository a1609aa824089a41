package meta

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// settingRevoked holds the sessions of lease.Revocations, in decimal, each followed by a space.
const settingRevoked = "revoked_sessions"

// revokedRetry is the pause before a list that could not be committed is tried again.
const revokedRetry = time.Second

// revokedList keeps the setting equal to the table's list.
type revokedList struct {
	*lease.Revocations
	stored []honeyant.SessionID // used only by keep
	wake   chan struct{}        // capacity 1
}

func loadRevoked(tx *Tx) *revokedList {
	r := &revokedList{wake: make(chan struct{}, 1)}
	value, _ := tx.get(record.NameKey(record.TabSetting, settingRevoked))
	r.stored = parseSessions(value)
	r.Revocations = lease.NewRevocations(r.stored, func() { wait.Wake(r.wake) })
	return r
}

func parseSessions(value []byte) (list []honeyant.SessionID) {
	for word := range strings.FieldsSeq(string(value)) {
		if id, err := strconv.ParseUint(word, 10, 64); err == nil {
			list = append(list, honeyant.SessionID(id))
		}
	}
	return list
}

func formatSessions(list []honeyant.SessionID) (value []byte) {
	for _, id := range list {
		value = append(strconv.AppendUint(value, uint64(id), 10), ' ')
	}
	return value
}

// keep commits the list whenever it changes, until the leadership ends. Below level 4 it waits for
// that level, and calls go on without the list: all reads are checked there.
func (r *revokedList) keep(t *leadership) {
	var retry <-chan time.Time
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-r.wake:
		case <-retry:
		}
		list, kept := r.List(), t.l.state.Level() >= feature.LeaseReads
		if kept && !slices.Equal(list, r.stored) {
			put := &PutSetting{Name: settingRevoked, Value: formatSessions(list)}
			if _, err := t.do(t.ctx, &Call{Op: put}); err == nil {
				r.stored = list
			}
		}
		if retry = nil; !slices.Equal(list, r.stored) {
			retry = time.After(revokedRetry)
		}
		if retry == nil || !kept {
			r.Listed(list, func(id honeyant.SessionID) bool { return t.sessions.get(id) == nil })
		}
	}
}
