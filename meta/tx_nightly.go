// This file makes a writer wait instead of getting NoSpace while nightly snapshots hold space, or
// have just given it up.

package meta

import (
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// SettingNightlyRoom holds, in decimal Unix seconds, until when writers may count on the space of
// nightly snapshots. Package snapshot keeps it.
const SettingNightlyRoom = "snapshot_room"

// nightlyRoom returns at most how many bytes the nightly snapshots can free for a session. The
// leader's own jobs get 0, because a repair must not wait for them.
func nightlyRoom(tx *Tx, v honeyant.VolumeID) uint64 {
	value, _ := tx.get(record.NameKey(record.TabSetting, SettingNightlyRoom))
	until, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil || tx.Session == 0 || tx.Now.Sec > until {
		return 0
	}
	s := tx.usageOf(v).record.Space
	return 1 + s.Saved + s.Waste + s.Dead // the newest changes may not be measured yet
}
