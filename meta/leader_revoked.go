package meta

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/meta/record"
)

// settingRevoked holds the sessions of lease.Table.Revoked, in decimal, each followed by a space.
const settingRevoked = "revoked_sessions"

// revokedRetry is the pause before a list that could not be committed is tried again.
const revokedRetry = time.Second

func loadRevoked(tx *Tx) (list []honeyant.SessionID) {
	value, _ := tx.get(record.NameKey(record.TabSetting, settingRevoked))
	for word := range strings.FieldsSeq(string(value)) {
		if id, err := strconv.ParseUint(word, 10, 64); err == nil {
			list = append(list, honeyant.SessionID(id))
		}
	}
	return list
}

// keepRevoked commits the list whenever it changes, until the leadership ends. Below level 4 it
// waits for that level, and calls go on without the list: all reads are checked there.
func (t *leadership) keepRevoked() {
	stored := t.revoked
	var retry <-chan time.Time
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-t.revoking:
		case <-retry:
		}
		list, kept := t.leases.Revoked(), t.l.state.Level() >= feature.LeaseReads
		if kept && !slices.Equal(list, stored) {
			put := &PutSetting{Name: settingRevoked}
			for _, id := range list {
				put.Value = append(strconv.AppendUint(put.Value, uint64(id), 10), ' ')
			}
			if _, err := t.do(t.ctx, &Call{Op: put}); err == nil {
				stored = list
			}
		}
		if retry = nil; !slices.Equal(list, stored) {
			retry = time.After(revokedRetry)
		}
		if retry == nil || !kept {
			t.leases.Listed(list)
		}
	}
}
