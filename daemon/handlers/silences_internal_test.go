package handlers

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

func TestWhoseSilenceItWas(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		told         comeback
		missed, want time.Duration
		leaderPaused bool
	}{
		"a cut":                       {told: comeback{Node: 2, Length: 7 * s}, missed: 6 * s, want: 7 * s},
		"a clock that stood still":    {told: comeback{Node: 2, Length: s / 4}, missed: 6 * s, want: 6 * s},
		"an election":                 {told: comeback{Node: 2, Length: 5 * s}},
		"late after an outage":        {told: comeback{Node: 2, Length: 60 * s}, missed: 5 * s},
		"the leader lacks its quorum": {told: comeback{Node: 1, Length: 5 * s}, missed: 3 * s},
		"the leader's pause, there":   {told: comeback{Node: 2, Length: 7 * s}, missed: 7 * s, leaderPaused: true},
		"the leader's pause, here":    {told: comeback{Node: 1, Length: 7 * s, Paused: true}, leaderPaused: true, want: 7 * s},
	} {
		ls := leaderSilences{self: 1,
			missed: func(honeyant.NodeID, honeyant.SessionID) time.Duration { return c.missed },
			paused: func(time.Duration) bool { return c.leaderPaused }}
		if got := ls.blame(c.told); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
