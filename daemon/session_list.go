package daemon

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

const (
	// sessionsValid is how long a list of sessions is used before the leader is asked again.
	sessionsValid = time.Minute
	// sessionsWait bounds that question if the old list has an answer: writes need no leader.
	sessionsWait = 500 * time.Millisecond
)

// sessionList tells this node's stores whose session a client writes under. A session never changes
// its node, and its mark only rises. Safe for concurrent use.
type sessionList struct {
	meta  meta.Doer
	last  atomic.Pointer[meta.SessionsReply]
	asked atomic.Pointer[time.Time] // set before last
}

// find is replica.Options.Session.
func (l *sessionList) find(ctx context.Context, id honeyant.SessionID) (honeyant.NodeID, uint64, error) {
	s, known := sessionIn(l.last.Load(), id)
	if known && time.Since(*l.asked.Load()) < sessionsValid {
		return s.Node, s.LowWater, nil
	}
	if known {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, sessionsWait)
		defer cancel()
	}
	l.asked.Store(new(time.Now()))
	list, err := meta.Do(ctx, l.meta, &meta.ListSessions{})
	if err == nil {
		l.last.Store(list)
		s, _ = sessionIn(list, id)
	} else if !known {
		return 0, 0, err
	}
	return s.Node, s.LowWater, nil
}

func sessionIn(list *meta.SessionsReply, id honeyant.SessionID) (meta.SessionInfo, bool) {
	if list != nil {
		for _, s := range list.Sessions {
			if s.ID == id && !s.Dead {
				return s, true
			}
		}
	}
	return meta.SessionInfo{}, false
}
