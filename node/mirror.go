package node

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// settingMirror records whether the mirror of a two-node colony was in sync (rule 3). Promotion
// shows it to the operator.
const (
	settingMirror = "mirror"
	mirrorInSync  = "in-sync"
	mirrorSolo    = "solo"
)

// mirrorChanged is consensus.Events.OnMirror: the fact is committed before the leader goes on
// without its mirror.
func (n *Node) mirrorChanged(inSync bool) {
	value := mirrorSolo
	if inSync {
		value = mirrorInSync
		n.log.Info("the mirror is in sync")
	} else {
		n.log.Warn("the mirror does not answer; continuing without it")
	}
	ctx, cancel := context.WithTimeout(n.ctx, 10*time.Second)
	defer cancel()
	if _, err := meta.Do(ctx, n.leader.Direct(), &meta.PutSetting{Name: settingMirror, Value: []byte(value)}); err != nil {
		n.log.Warn("cannot commit the mirror's state", "error", err)
	}
}
