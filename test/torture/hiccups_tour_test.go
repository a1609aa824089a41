package torture

import (
	"math/rand/v2"
	"testing"
	"time"
)

// hiccupStop is the short form of make suite NAME=hiccups. Its rounds share a colony.
var hiccupStop = stop{fault: "hiccups"}

var hiccupTour = []hiccupPlan{
	{fault: "pause", role: "follower", lasts: 3 * time.Second, tools: []string{"mv"}, after: true},
	{fault: "cut", role: "follower", lasts: 6 * time.Second, tools: []string{"tar"}, lock: true, neighbour: true},
	{fault: "short-memory", role: "follower", lasts: 5 * time.Second, tools: []string{"rsync"}},
	{fault: "long-queue", role: "follower", lasts: 8 * time.Second, tools: []string{"cp"}},
	{fault: "stall-disk", role: "leader", lasts: 7 * time.Second, tools: []string{"cp"}, lock: true},
	{fault: "pause", role: "leader", lasts: 5 * time.Second, tools: []string{"rsync"}, neighbour: true},
}

func tourHiccups(t *testing.T, r *run) {
	r.cheap = true
	c := newHiccupColony(t, r)
	c.Must(makeSource(sourceDir(c.work), rand.New(rand.NewPCG(1, 0))))
	for i, p := range hiccupTour {
		p.delay = 200 * time.Millisecond
		newHiccupRound(c, i+1).play(p)
	}
}
