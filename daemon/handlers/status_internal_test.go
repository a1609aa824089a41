package handlers

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/cluster/health"
)

func TestStatusWithoutALeaderShowsWhoAnswers(t *testing.T) {
	m, mounts := machines("up vs", "up vs", "up vs"), &fakeMounts{}
	sc := &statusCommands{self: 1, mounts: mounts, losses: noLosses(),
		ask:     func(context.Context, string, any, any) error { return errNewLeader("") },
		exports: func(context.Context, api.None) ([]api.ExportStatus, error) { return nil, nil },
		memory:  func() api.MemoryStatus { return api.MemoryStatus{} },
		outage: &outageReport{self: 1, known: func() *honeyant.Map { return m }, heard: time.Now, locked: noneLocked, roster: &roster{tracker: &fakeTracker{}},
			examine: func(context.Context, honeyant.NodeID) (health.Report, error) {
				return health.Report{}, errNewLeader("")
			}}}
	s, err := sc.status(t.Context(), api.None{})
	if err != nil || s.Health != "critical" || len(s.Nodes) != 3 || s.Nodes[0].State != "up" || s.Nodes[1].State != "down" || len(s.Mounts) != 1 {
		t.Errorf("got %+v, %v", s, err)
	}
}

func TestNewLeaderPromisesNoSpareMachine(t *testing.T) {
	withRig(t, func(r *rig) {
		found, l := verdicts{1: {}, 2: {}, 3: {}}, newLeader{}
		for id := range found {
			r.tracker.reports = append(r.tracker.reports, cluster.NodeReport{Node: id, Heard: true})
		}
		vo, backups := threeVoters(found), &backupCommands{state: r, leading: l}
		ls := &leaderStatus{leading: l, roster: r.roster(), backups: backups, workers: &workerCommands{state: r},
			inspector: &inspector{tracker: r.tracker, leases: r.colony.Leader},
			health: &healthReporter{comparisons: &comparisons{referee: func() *consistency.Referee { return nil }}, services: &leaderServices{epoch: func() (uint64, bool) { return 1, true }}, dir: r.t.TempDir(), log: discard, direct: r.direct, tracker: r.tracker, leading: l, fitness: vo.fitness, locked: noneLocked, voters: vo,
				trees: &treeReport{state: r}, bucketReport: &bucketReport{state: r}, farReport: &farReport{state: r}, backups: backups, leaderTrash: &leaderTrash{direct: r.direct, state: r}}}
		s, err := ls.colonyStatus(r.ctx, api.None{})
		if err != nil || len(s.Nodes) != 3 || s.CanLose != 0 || !slices.Equal(s.Doubt, []string{"The copies are still being counted."}) {
			r.t.Errorf("got %+v, %v", s, err)
		}
	})
}

func noneLocked(honeyant.NodeID) bool { return false }
